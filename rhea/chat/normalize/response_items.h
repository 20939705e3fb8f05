// The items of OpenAI's Responses API as chat messages, for the server's requests and for logs of that API.
#pragma once

#include "rhea/chat/jinja/value.h"
#include "rhea/core/json_view.h"

namespace rhea {

// Appends an item. Reasoning, text and calls are separate items, and become one assistant message. Throws Error for other kinds
// of items, and for content that is not text.
void append_response_item(const JsonView& item, std::vector<jinja::Value>& messages);

// Tells whether the list has an item that is no message.
bool has_response_items(const JsonView& list);

}  // namespace rhea
