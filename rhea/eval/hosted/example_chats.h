// The messages behind a task's examples, for a hosted model and a judge, which cannot read another model's tokens.
#pragma once

#include "rhea/eval/asked_chat.h"
#include "rhea/eval/tasks/task.h"

namespace rhea {

// Returns each example's chat up to the response that is scored. The prompt of a template or of a preference pair is one user
// message, which holds its whole text. Throws Error if a record is no longer there.
std::vector<AskedChat> chats_of_examples(const Task& task, const Tokenizer& tokenizer);

}  // namespace rhea
