// How reader version 4 knows the requests and responses of OpenAI and Anthropic: by their keys. Saved runs depend on these rules.
// Later versions read logs with logged_request.h and logged_reply.h.
#pragma once

#include "rhea/data/sample_formats/chat_record.h"

namespace rhea {

// Tells whether these rules take the object for a request, as later ones then must.
bool has_only_request_members(const JsonView& object);

// Returns the messages, with the system prompt, and the tools; or a defect if the request lacks a part of its conversation.
// Returns nothing if the field is neither a request nor a user's message. JSON with keys that the APIs do not have is neither.
std::optional<ChatRecord> read_version4_request(const JsonView& field);

// Returns no messages if the field is neither a response nor an assistant's message, and a defect if the model did not finish it.
ChatRecord read_version4_response(const JsonView& field);

// Tells whether a text is what an API returns in another layout: an error, a stream, or a part of a response.
bool resembles_api_output(const std::string& text);

// Returns the tools in the form of chat completions, which the server's clients send.
jinja::Value with_nested_functions(const jinja::Value& tools);

}  // namespace rhea
