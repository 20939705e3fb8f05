// The reply of a logged call as a message. rhea/hub/api_reply.h recognizes it.
#pragma once

#include "rhea/data/sample_formats/chat_record.h"

namespace rhea {

class ColumnMap;

// Returns one message, or a defect if the model did not finish it. Returns neither for any other value, also for an error, which
// may be a task's answer. A bare list of content parts is a reply only if `may_be_parts`.
ChatRecord read_logged_reply(const JsonView& field, bool may_be_parts);

// Tells whether the field is a provider's error. A task's answer that reports an error has members of its own.
bool is_error_envelope(const JsonView& field);

// Tells whether an API has written the field: a reply, or a provider's error.
bool holds_api_output(const JsonView& field);

// Returns the one field other than `prompt` with an envelope or a provider's error; empty if there are none or several.
std::string_view find_reply_field(const JsonView& record, std::string_view prompt);
// Also finds a bare message in a field that is named as a response.
std::string_view find_reply_to_messages(const JsonView& record, std::string_view messages);

// Returns a defect if the record's own fields hold an API's error, or say that its call did not end normally.
std::string failed_call_defect(const JsonView& record);

// Tells whether the map's path to the response begins in a field that holds an error.
bool maps_response_into_error(const JsonView& record, const ColumnMap& columns);

// A path such as response.choices.0.message.content passes the objects that tell how the reply ended. Returns why the response
// at its end is not whole; empty if it is.
std::string enclosing_reply_defect(const JsonView& record, std::string_view path);

}  // namespace rhea
