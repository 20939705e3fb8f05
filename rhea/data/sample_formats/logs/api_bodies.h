// Recognizes the bodies of OpenAI's and Anthropic's APIs by their keys.
#pragma once

#include "rhea/data/sample_formats/chat_record.h"

namespace rhea {

// Tells whether the object is a user's message, or a request with no keys but those of the APIs.
bool has_only_request_members(const JsonView& object);

// Returns the tools in the form of chat completions, which the server's clients send.
jinja::Value with_nested_functions(const jinja::Value& tools);

}  // namespace rhea
