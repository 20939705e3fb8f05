// Recognizes a text that is, as a whole, what an API takes or returns: also cut short, streamed, or printed by a client library.
#pragma once

#include <string_view>

namespace rhea {

struct RawBody {
  std::string_view what = {};  // such as "an API's error"; empty for ordinary text
  bool is_certain = false;     // otherwise a task's own JSON may look the same
};

RawBody body_in_prompt(std::string_view text);

// An error that the prompt quotes is an answer about it.
RawBody body_in_response(std::string_view text, std::string_view prompt);

// A stricter test, for what a log has after a request in place of a reply.
bool is_trace_of_failure(std::string_view text);

}  // namespace rhea
