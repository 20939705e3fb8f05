// Parses and validates the body of a completion request.
#pragma once

#include "rhea/chat/tool_calls.h"
#include "rhea/core/json_view.h"
#include "rhea/serve/served_model.h"

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace rhea::serve {

class Uploads;
enum class Endpoint : std::uint8_t { kChat, kText };

struct RowOutput;

// How generated tokens become a response.
struct OutputOptions {
  Endpoint endpoint = Endpoint::kText;
  bool stream = false;
  bool stream_usage = false;
  bool echo = false;
  bool logprobs = false;
  bool skip_special_tokens = true;
  std::vector<std::string> stop = {};
  bool in_reasoning = false;                 // the prompt ends in <think>
  std::vector<std::string> tool_names = {};  // empty: tool calls are not parsed
  bool parallel_tool_calls = true;
  TextParameters text_parameters = {};
  bool is_arguments_only = false;              // of the only tool in tool_names
  bool is_constrained = false;                 // by a grammar, which counts the special tokens that it allows as text
  bool reads_bare_json = true;                 // as a tool call
  std::string responses_echo = {};             // of a request to /v1/responses (structured/responses_request.h); else empty
  std::shared_ptr<const RowOutput> row = {};   // null: the response is not the row of a table
  std::shared_ptr<Uploads> uploads = nullptr;  // which must live until the response ends
};

struct ApiRequest {
  const ServedModel* model = nullptr;
  OutputOptions output = {};
  std::int64_t samples = 1;             // per prompt: the parameter n
  std::vector<Request> sequences = {};  // in the order of the response's choices
};

// Throws Error or ApiError that names the field.
ApiRequest parse_request(Endpoint endpoint, const JsonView& body, std::span<const ServedModel> models,
                         std::int64_t default_chat_tokens);

// Returns the memory that the sequences hold; each has its own copy of the prompt and the parameters.
std::size_t sequence_bytes(const ApiRequest& request);

std::vector<std::int32_t> read_token_ids(const JsonView& list, const ServedModel& model);

}  // namespace rhea::serve
