// Decides what a hosted model's reply is worth as the response to a chat.
#pragma once

#include "rhea/eval/asked_chat.h"
#include "rhea/hub/api_reply.h"

namespace rhea {

// The result has a problem unless the reply was cut off within its answer, or has ended normally and fits the chat's schema or
// labels. JSON loses its code fence, and a label is spelled as the chat's.
ChatReply read_chat_reply(const AskedChat& chat, const ApiReply& reply);

// Removes the spaces at both ends, but the first of several lines keeps its indent.
std::string trimmed_answer(std::string_view answer);

}  // namespace rhea
