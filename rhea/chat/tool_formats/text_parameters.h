// Finds the parameters of tools that take strings, which some formats of calls cannot tell from other values.
#pragma once

#include "rhea/chat/tool_calls.h"
#include "rhea/core/json_view.h"

namespace rhea {

// `function` has a tool's name and parameters. A malformed schema adds nothing.
void add_text_parameters(const JsonView& function, TextParameters& parameters);

}  // namespace rhea
