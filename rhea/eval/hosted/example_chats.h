// The messages behind a task's examples, for a hosted model and a judge, which cannot read another model's tokens.
#pragma once

#include "rhea/eval/asked_chat.h"
#include "rhea/eval/tasks/task.h"

namespace rhea {

// Returns each example's chat up to the response that is scored. A prompt without a chat template is one user message, and of a
// preference pair only the last user message is known. Throws Error if a record is no longer there.
std::vector<AskedChat> chats_of_examples(const Task& task, const Tokenizer& tokenizer);

}  // namespace rhea
