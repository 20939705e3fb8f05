// The requests and responses of OpenAI's two APIs and of Anthropic's, where a record is expected to have a text. In a table, a
// cell holds their JSON. Reader versions before 4 train on that JSON.
#pragma once

#include "rhea/data/sample_formats/chat_record.h"

namespace rhea {

// Returns the messages, with the system prompt, and the tools; or a defect if the request lacks a part of its conversation.
// Returns nothing if the field is neither a request nor a user's message. JSON with keys that the APIs do not have is neither.
std::optional<ChatRecord> read_logged_request(const JsonView& field);

// Returns no messages if the field is neither a response nor an assistant's message, and a defect if the model did not finish it.
ChatRecord read_logged_response(const JsonView& field);

// Tells whether a text is what an API returns in another layout: an error, a stream, or a part of a response.
bool resembles_api_output(const std::string& text);

// Returns the tools in the form of chat completions, which the server's clients send.
jinja::Value with_nested_functions(const jinja::Value& tools);

}  // namespace rhea
