// What a reward sees of a response. It gets a table's cells as JSON, also where the model writes lines.
#pragma once

#include "rhea/eval/scores/run_task.h"
#include "rhea/finetune/grpo/rollouts.h"

namespace rhea {

struct TableSpec;

// Converts the reference and, unless it was cut off, the response, also within the completion. The tokens stay. `lines` is null
// for a model that writes none.
void show_lines_as_json(const TableSpec* lines, Rollout& rollout);

// Returns a text that ends with the rollout's response, with that converted.
std::string with_response_as_json(const TableSpec* lines, const Rollout& rollout, std::string text);

// Returns rollout_of() each outcome. A hosted model's response is its text, which continues no prompt of this tokenizer.
std::vector<Rollout> rollouts_of_outcomes(const Task& task, std::span<const Outcome> outcomes, const Tokenizer& tokenizer,
                                          bool is_hosted);

}  // namespace rhea
