// Translates a request to OpenAI's Responses API into one for a chat completion. The server keeps no state, so a request has to
// bring the whole conversation.
#pragma once

#include "rhea/core/json_view.h"

#include <string>

namespace rhea::serve {

struct TranslatedRequest {
  std::string chat;  // the body for /v1/chat/completions
  std::string echo;  // a JSON object of the parameters that the response repeats
};

// Throws Error or ApiError that names the field.
TranslatedRequest translate_responses_request(const JsonView& body);

}  // namespace rhea::serve
