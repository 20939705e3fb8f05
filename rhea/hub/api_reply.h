// Reads what a model's API returns, live or from a log. A reply is recognized by its shape: an assistant's message, its parts, or
// a text beside a finish reason, inside any wrappers. Further members and the spelling of names do not matter. Nothing here
// throws.
#pragma once

#include "rhea/core/json_view.h"

namespace rhea {

enum class ReplyEnding : std::uint8_t {
  kNotAReply,
  kNormal,  // also if it names no finish reason. The text may be empty
  kCutOff,  // at a limit of tokens
  kRefused,
  kBrokenOff,  // by a finish reason that is unknown, or by a part that is neither text nor a call of the user's tools
  kError
};

struct ApiToolCall {
  std::string id = {};
  std::string name = {};
  std::string arguments = {};       // as the model wrote them, so perhaps no valid JSON; "{}" if there are none
  bool has_text_arguments = false;  // the reply has them in a string, not as an object
};

// What the body does not tell is empty or 0.
struct ApiError {
  std::string message = {};
  std::string type = {};
  std::string code = {};
  std::string parameter = {};  // the member of the request that was rejected
  int status = 0;              // an HTTP status that the body itself names
};

struct ApiReply {
  ReplyEnding ending = ReplyEnding::kNotAReply;
  std::string reason = {};  // the finish reason as it is written, or the text of a refusal
  std::string text = {};    // untrimmed, with any <think> in it, and without the commentary before a final answer
  std::string reasoning = {};
  std::vector<ApiToolCall> tool_calls = {};
  ApiError error = {};
  bool has_envelope = false;  // more than a bare message shows that an API wrote it
};

// Of several choices, the first is read.
ApiReply read_api_reply(const JsonView& body);
ApiReply read_api_reply(std::string_view body);

// For a body that is known to be an error, as by its HTTP status. If it has no message, all of it is the message.
ApiError read_api_error(std::string_view body);

// Tells whether one of an object's own members is an error, or an HTTP status of one.
bool reports_api_error(const JsonView& object);

// Returns how a reply has ended by the finish reason among an object's own members; kNotAReply if there is none.
ReplyEnding stated_ending(const JsonView& object);

// Returns the response_format of the request that a record is or holds, as JSON in the form of chat completions:
// {"type":"json_object"} or {"type":"json_schema","json_schema":{"name":...,"schema":...}}. Empty if it asks for no JSON.
std::string logged_response_format(const JsonView& record);

}  // namespace rhea
