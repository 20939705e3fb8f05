// The tokens that end a fine-tuned model's responses.
#pragma once

namespace rhea {

class Tokenizer;
struct Dataset;
struct DatasetConfig;
struct Pretrained;

// What ends the answers in the data will end those of the trained model: it joins base.end_tokens. Unless the run resumes, throws
// UsageError if none of these tokens ends a response under the chat template.
void learn_answer_end(Pretrained& base, const DatasetConfig& config, const Dataset& dataset, const Tokenizer& tokenizer,
                      bool resumes);

struct AnswerEnd;

// Returns how the dataset's chat template ends a response; nothing if it uses none.
AnswerEnd template_answer_end(const DatasetConfig& config, const Tokenizer& tokenizer);

}  // namespace rhea
