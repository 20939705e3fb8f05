// Measures whether a prompt has one right response, as with labels, JSON, tool calls or SQL, or many, as with prose.
#pragma once

#include "rhea/eval/scores/run_task.h"

#include <span>

namespace rhea {

// Tells whether the references are JSON or tool calls, or leave no choice of words: in a sample of 200, four in five have only
// numbers, words of their own prompt, and words that other references have too. Prose keeps bringing new words.
bool has_exact_references(const Task& task, const Tokenizer& tokenizer);

// Tells whether a model has written significantly more than a fifth of the distinct references word for word. On examples that it
// was not trained on, it can do so only if the prompts determine them.
bool reproduces_references(std::span<const Outcome> held_out);

}  // namespace rhea
