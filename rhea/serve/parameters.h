// Which request parameters exist, and the sampling parameters among them.
#pragma once

#include "rhea/serve/api_request.h"

namespace rhea::serve {

// Throws ApiError for an unknown parameter, and for an unsupported one whose value would change the result.
void reject_unsupported(Endpoint endpoint, const JsonView& body);

// Returns the model's default request with the body's sampling parameters, penalties and end tokens.
Request read_sampling(const JsonView& body, const ServedModel& model);

// Throws ApiError (400) about one parameter.
[[noreturn]] void reject_parameter(std::string_view name, std::string_view reason, std::string code = {});

}  // namespace rhea::serve
