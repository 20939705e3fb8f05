// eval.general_questions: asks a fine-tune and its base the general questions.
#pragma once

#include "rhea/eval/general/general_answers.h"

namespace rhea {

struct FinetuneConfig;
struct Pretrained;

// Tells whether the run asks them. A table model is not meant to chat.
bool asks_general_questions(const FinetuneConfig& config);

// Both models get the run's chat template and system prompt, without tools or thinking. Skips the questions if there is no
// template, or no room for them in the context. Runs on one rank.
GeneralAnswers ask_general_questions(const FinetuneConfig& config, const Pretrained& base, const Tokenizer& tokenizer,
                                     Model& untuned, Model& tuned);

// Prints their line, or warns with it.
void report_general_answers(const GeneralAnswers& answers);

}  // namespace rhea
