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

bool is_assistant(const jinja::Value& message);

// {"role": role, "content": content}
jinja::Value make_message(std::string_view role, std::string_view content);
// A call in OpenAI's form, and a response that makes calls.
jinja::Value make_tool_call(const jinja::Value& id, const jinja::Value& name, const jinja::Value& arguments);
jinja::Value make_calling_message(std::vector<jinja::Value> calls, std::string_view content = "");

// Returns the id for a call that came without one. It has nine letters and digits, as Mistral's templates demand.
inline std::string tool_call_id(std::size_t number) {
  return fmt::format("call{:05}", number);
}

// Any JSON. Throws Error with the place of what a template cannot hold: integers beyond 64 bits, nesting too deep.
jinja::Value to_jinja(const JsonView& value);

}  // namespace rhea
