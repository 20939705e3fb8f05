// A score on very few texts has no interval. So they are divided into parts, at places that depend only on the text. Every token
// keeps the window that it has in the whole text, so the scores stay the same.
#pragma once

#include "rhea/eval/tasks/task.h"

namespace rhea {

// Returns the task with about ten examples if it has fewer than six. `tokens_of` returns the text of an example. The tokenizer
// must outlive the task.
Task divide_few_texts(Task task, const std::function<std::vector<std::int32_t>(std::int64_t)>& tokens_of,
                      const Tokenizer& tokenizer);

}  // namespace rhea
