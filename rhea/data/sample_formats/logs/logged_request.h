// Finds the request of a logged call by its shape: a dialogue, or a model and a text, inside any wrappers.
#pragma once

#include "rhea/data/sample_formats/chat_record.h"

#include <list>

namespace rhea {

// Valid as long as the field.
class LoggedRequest {
 public:
  explicit LoggedRequest(const JsonView& field);

  // JSON to be judged or classified may have this shape too. It is a request if an API has replied to it.
  [[nodiscard]] bool is_possible() const { return body_.has_value(); }
  [[nodiscard]] bool is_certain() const { return is_certain_; }

  // Returns the messages, with the system prompt, and the tools; or a defect if the model has seen more than they tell.
  [[nodiscard]] ChatRecord read() const;

 private:
  void search(const JsonView& value, int level);

  std::list<JsonParser> parsers_;  // a wrapper may hold the body as text
  std::optional<JsonView> body_;
  bool is_certain_ = false;
};

// Tells whether the object has a member that only steers a language model, such as a limit of tokens.
bool has_generation_setting(const JsonView& object);

// Returns a defect if the request refers to context that only the provider has.
std::string stored_context_defect(const JsonView& request);

// `response` is the field beside it.
bool is_logged_request(const JsonView& field, const std::optional<JsonView>& response);

inline constexpr const char* kUnreadableCall = "the logged call has a picture, another part without text, or a malformed message";

}  // namespace rhea
