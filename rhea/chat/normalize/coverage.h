// Checks that every message reaches the rendered text.
//
// Searching for the message itself would not do: templates trim and escape text, and a short message occurs by chance. The
// conversation is rendered once more with a numbered tracer around each piece of text.
#pragma once

#include "rhea/chat/chat_template.h"

#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

inline constexpr std::string_view kNoToolSupport =
    "the chat template does not support tools. To add them to it, set dataset.chat_template=with_tools";

inline constexpr std::string_view kNoPlaceForTools =
    R"(the chat template has no place for "tools", so the model would not see them. Describe them in the system message instead)";

// Throws Error if the template drops a message, a tool call or the tools, and warns of text that it drops beside a call. Returns
// the indices of the responses whose reasoning it drops.
std::vector<std::size_t> check_coverage(const ChatTemplate& chat_template, ChatInput input, std::set<std::string>& warnings);

// Returns the index of the response to which each {% generation %} mark belongs. A response may have any number of them.
std::vector<std::size_t> responses_of_marks(const ChatTemplate& chat_template, const ChatInput& input);

// Returns message number `index` with tracers in its content, reasoning and tool names.
jinja::Value with_tracers(const jinja::Value& message, std::size_t index);

}  // namespace rhea
