// Finds what led to a response that follows a tool's result. The evaluation saves only that result as its prompt.
#pragma once

#include "rhea/core/json_view.h"

#include <string>
#include <string_view>
#include <vector>

namespace rhea::cli::report {

struct Turn {
  std::string label, text;
};

// Returns the turns of the chat `record` from the user's last request to the result in `prompt`. Returns none if the record is no
// chat, or unless exactly one of its responses fits the prompt and the reference.
std::vector<Turn> tool_turns_before(const JsonView& record, std::string_view prompt, std::string_view reference);

}  // namespace rhea::cli::report
