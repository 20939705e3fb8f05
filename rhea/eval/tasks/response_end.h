// Chat templates whose responses end with plain text, because the tokenizer has no token for their end marker.
#pragma once

#include "rhea/eval/tasks/task.h"

namespace rhea {

// Stops the task's responses at `end`, and takes it off its references and labels. An empty one changes nothing.
void end_responses_with_text(Task& task, const std::string& end);

}  // namespace rhea
