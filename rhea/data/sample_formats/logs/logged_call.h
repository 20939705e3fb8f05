// Which fields of a record hold a logged call, whatever they are called.
#pragma once

#include "rhea/data/sample_formats/chat_record.h"

namespace rhea {

// If the record has a request, sets the schema's prompt and has_request. If it has a reply, sets the response. Fields that are
// set already stay. A batch's lone result has a request, but no field for it.
void find_logged_call(const JsonView& record, ChatSchema& schema);

// Returns the field "response" if it holds the reply to a "request". An "output" or "completion" beside them is what the caller
// has made of that reply, or a count.
std::string_view reply_beside_output(const JsonView& record);

}  // namespace rhea
