#include "rhea/serve/api_error.h"

#include "rhea/chat/jinja/value.h"
#include "rhea/core/log.h"
#include "rhea/serve/json.h"

namespace rhea::serve {
namespace {

std::string_view error_type(int http_status) {
  if (http_status == 429) {
    return "rate_limit_error";
  }
  return http_status >= 500 ? "server_error" : "invalid_request_error";
}

// Returns FIELD of JsonView's "request: FIELD: reason", or nothing.
std::string field_in_message(std::string_view message) {
  const std::string prefix = fmt::format("{}: ", kRequestSource);
  if (!message.starts_with(prefix)) {
    return {};
  }
  const std::string_view word = message.substr(prefix.size(), message.find(' ', prefix.size()) - prefix.size());
  return word.ends_with(':') ? std::string(word.substr(0, word.size() - 1)) : std::string();
}

}  // namespace

std::string ApiError::json() const {
  const auto or_null = [](const std::string& text) { return text.empty() ? Json() : Json(text); };
  const Json error = {
      {"message", what()}, {"type", error_type(http_status_)}, {"param", or_null(parameter_)}, {"code", or_null(code_)}};
  return serialize({{"error", error}});
}

ApiError ApiError::renamed(std::string_view from, std::string_view to) const {
  std::string message = what();
  const std::size_t position = message.find(from);
  if (!(parameter_ + ".").starts_with(fmt::format("{}.", from)) || position == std::string::npos) {
    return *this;
  }
  return {http_status_, message.replace(position, from.size(), to), code_, std::string(to) + parameter_.substr(from.size())};
}

ApiError to_api_error(const std::exception_ptr& exception) {
  try {
    std::rethrow_exception(exception);
  } catch (const ApiError& error) {
    return error;
  } catch (const Error& error) {
    return {400, error.what(), {}, field_in_message(error.what())};
  } catch (const jinja::Problem& problem) {
    return {400, problem.what()};
  } catch (const std::exception& error) {
    log_error("internal error: {}", error.what());
    return {500, "internal error; see the server's log"};
  }
}

}  // namespace rhea::serve
