// Reads chats in the forms that data sets use, as the messages that chat templates expect.
//
//   OpenAI     [{"role": "user", "content": "Hello"}, {"role": "assistant", "content": "Hi"}]
//   ShareGPT   [{"from": "human", "value": "Hello"}, {"from": "gpt", "value": "Hi"}]
//
// Both are normalized: normalize/normalize_message.h.
#pragma once

#include "rhea/chat/jinja/value.h"
#include "rhea/core/json_view.h"

#include <string>
#include <string_view>
#include <vector>

namespace rhea {

// Throw Error naming the message if it has neither form, and for an empty list.
jinja::Value read_message(const JsonView& message);
std::vector<jinja::Value> read_messages(const JsonView& list);

// An array of tools, or one written as text.
jinja::Value read_tools(const JsonView& tools);

// The text of the message's "role"; null if there is none.
const std::string* role_of(const jinja::Value& message);
bool is_assistant(const jinja::Value& message);

// {"role": role, "content": content}
jinja::Value make_message(std::string_view role, std::string_view content);

// Any JSON. Throws Error with the place of what a template cannot hold: integers beyond 64 bits, nesting too deep.
jinja::Value to_jinja(const JsonView& value);

}  // namespace rhea
