#include "rhea/serve/api_error.h"

#include "rhea/chat/jinja/value.h"
#include "rhea/core/log.h"
#include "rhea/serve/json.h"

namespace rhea::serve {

std::string ApiError::json() const {
  const auto or_null = [](const std::string& text) { return text.empty() ? Json() : Json(text); };
  const Json error = {{"message", what()},
                      {"type", http_status_ >= 500 ? "server_error" : "invalid_request_error"},
                      {"param", or_null(parameter_)},
                      {"code", or_null(code_)}};
  return serialize({{"error", error}});
}

ApiError to_api_error(const std::exception_ptr& exception) {
  try {
    std::rethrow_exception(exception);
  } catch (const ApiError& error) {
    return error;
  } catch (const Error& error) {
    return {400, error.what()};
  } catch (const jinja::Problem& problem) {
    return {400, problem.what()};
  } catch (const std::exception& error) {
    log_error("internal error: {}", error.what());
    return {500, "internal error; see the server's log"};
  }
}

}  // namespace rhea::serve
