// Reads what a chat request demands of its response: response_format, tools and tool_choice.
#pragma once

#include "rhea/serve/api_request.h"

#include <memory>
#include <optional>

namespace rhea::serve {

// Tells whether a request without tools of its own may call those of the fine-tune. One with a response_format gets JSON.
bool allows_default_tools(const JsonView& body);

// Sets how calls of `tools` are parsed. Leaves tool_names empty if the model is not to call tools.
void read_tool_options(const JsonView& body, const std::optional<JsonView>& tools, OutputOptions& output);

// Returns the grammar for the response to `prompt`, or null if the request leaves it free. Call read_tool_options() first.
std::shared_ptr<const Grammar> read_grammar(const JsonView& body, const std::optional<JsonView>& tools, const ServedModel& model,
                                            std::string_view prompt, OutputOptions& output);

}  // namespace rhea::serve
