// Converts the spellings that datasets use for a message to the OpenAI schema, independently of any chat template.
#pragma once

#include "rhea/chat/jinja/value.h"

#include <string_view>
#include <vector>

namespace rhea {

// Returns "system", "user", "assistant", "tool" or "function_call" for any of their aliases; empty for an unknown role.
std::string_view canonical_role(std::string_view role);

// Normalizes the role, content parts, tool calls and weight; other keys pass through. Returns several messages if the content
// holds tool results. A response without content is empty. Throws jinja::Problem for other missing content, for non-text content
// and for malformed tool calls.
std::vector<jinja::Value> normalize_message(jinja::Value message);

// Parses a string as JSON and returns other values unchanged. Throws jinja::Problem that names `what`.
jinja::Value parse_if_string(const jinja::Value& value, std::string_view what);

}  // namespace rhea
