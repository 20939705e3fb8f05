// Checks that every message reaches the rendered text.
//
// Searching for the message itself would not do: templates trim and escape text, and a short message occurs by chance. The
// conversation is rendered once more with a numbered tracer around each piece of text.
#pragma once

#include "rhea/chat/chat_template.h"

#include <set>
#include <string>
#include <string_view>

namespace rhea {

inline constexpr std::string_view kNoToolSupport =
    "the chat template does not support tools. To add them to it, set dataset.chat_template=with_tools";

// Throws Error if the template drops a message or a tool call. Adds a warning for what templates omit by design: reasoning, text
// beside a tool call, tool definitions.
void check_coverage(const ChatTemplate& chat_template, ChatInput input, std::set<std::string>& warnings);

// Returns message number `index` with tracers in its content, reasoning and tool names.
jinja::Value with_tracers(const jinja::Value& message, std::size_t index);

}  // namespace rhea
