// Reads what a chat request demands of its response: response_format, tools and tool_choice.
#pragma once

#include "rhea/serve/api_request.h"

#include <memory>

namespace rhea::serve {

// Sets how tool calls are parsed. Leaves tool_names empty if the model is not to call tools.
void read_tool_options(const JsonView& body, OutputOptions& output);

// Returns the grammar for the response to `prompt`, or null if the request leaves it free. Call read_tool_options() first.
std::shared_ptr<const Grammar> read_grammar(const JsonView& body, const ServedModel& model, std::string_view prompt,
                                            OutputOptions& output);

}  // namespace rhea::serve
