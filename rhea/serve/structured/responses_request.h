// Translates a request to OpenAI's Responses API into one for a chat completion. A request brings the whole conversation,
// in which recent output items may be given by their ids.
#pragma once

#include "rhea/core/json_view.h"
#include "rhea/serve/api_error.h"
#include "rhea/serve/structured/recent_items.h"

#include <string>

namespace rhea::serve {

struct TranslatedRequest {
  std::string chat;  // the body for /v1/chat/completions
  std::string echo;  // a JSON object of the parameters that the response repeats
};

// Throws Error or ApiError that names the field.
TranslatedRequest translate_responses_request(const JsonView& body, RecentItems& recent, std::size_t max_referenced_bytes);

// Makes an error about the translated request name the parameter that the client sent.
ApiError with_responses_parameter(ApiError error);

}  // namespace rhea::serve
