#pragma once

#include "rhea/core/error.h"

#include <exception>
#include <string>
#include <string_view>
#include <utility>

namespace rhea::serve {

// The file name in the errors of a request's JsonView.
inline constexpr std::string_view kRequestSource = "request";

// A failed request, with the HTTP status and the fields of OpenAI's error object.
class ApiError : public InputError {
 public:
  ApiError(int http_status, const std::string& message, std::string code = {}, std::string parameter = {})
      : InputError(message), http_status_(http_status), code_(std::move(code)), parameter_(std::move(parameter)) {}

  [[nodiscard]] int http_status() const { return http_status_; }
  [[nodiscard]] std::string json() const;
  // If the error is about the parameter `from` or a member of it, returns it with `to` in that place.
  [[nodiscard]] ApiError renamed(std::string_view from, std::string_view to) const;

 private:
  int http_status_;
  std::string code_, parameter_;
};

// Keeps an ApiError. Any other Error is about the request's content (400); other exceptions are internal (500).
ApiError to_api_error(const std::exception_ptr& exception);

}  // namespace rhea::serve
