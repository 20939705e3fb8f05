#include "rhea/serve/response_writer.h"

#include "rhea/core/text.h"
#include "rhea/core/utf8.h"
#include "rhea/serve/json.h"

#include <algorithm>
#include <cmath>
#include <ctime>
#include <random>

namespace rhea::serve {
namespace {

// Spells parts of characters as OpenAI does, so that different tokens get different names.
std::string token_name(const std::string& bytes) {
  if (valid_utf8_prefix(bytes) == bytes.size()) {
    return bytes;
  }
  std::string name = "bytes:";
  for (const char byte : bytes) {
    name += fmt::format("\\x{:02x}", static_cast<unsigned char>(byte));
  }
  return name;
}

// JSON has no infinity; OpenAI's API writes -9999 for an impossible token.
Json logprob_json(std::optional<float> logprob) {
  constexpr float kImpossible = -9999;
  return logprob ? Json(std::isinf(*logprob) ? kImpossible : *logprob) : Json();
}

Json chat_token_json(const std::string& bytes, std::optional<float> logprob) {
  return {{"token", token_name(bytes)},
          {"logprob", logprob_json(logprob)},
          {"bytes", std::vector<unsigned char>(bytes.begin(), bytes.end())}};
}

Json chat_logprobs_json(const std::vector<TokenLogprob>& tokens) {
  Json content = Json::array();
  for (const TokenLogprob& token : tokens) {
    Json top = Json::array();
    for (const auto& [bytes, logprob] : token.top) {
      top.push_back(chat_token_json(bytes, logprob));
    }
    content.push_back(chat_token_json(token.bytes, token.logprob));
    content.back()["top_logprobs"] = std::move(top);
  }
  return {{"content", std::move(content)}, {"refusal", nullptr}};
}

Json text_logprobs_json(const std::vector<TokenLogprob>& tokens) {
  Json names = Json::array(), logprobs = Json::array(), tops = Json::array(), offsets = Json::array();
  for (const TokenLogprob& token : tokens) {
    Json top;
    for (const auto& [bytes, logprob] : token.top) {
      top.emplace(token_name(bytes), logprob_json(logprob));
    }
    if (token.logprob) {
      top.emplace(token_name(token.bytes), logprob_json(token.logprob));
    }
    names.push_back(token_name(token.bytes));
    logprobs.push_back(logprob_json(token.logprob));
    tops.push_back(std::move(top));
    offsets.push_back(token.text_offset);
  }
  return {{"tokens", std::move(names)},
          {"token_logprobs", std::move(logprobs)},
          {"top_logprobs", std::move(tops)},
          {"text_offset", std::move(offsets)}};
}

Json tool_calls_json(const std::vector<ToolCall>& calls, bool is_chunk) {
  Json list = Json::array();
  for (const ToolCall& call : calls) {
    Json entry = {
        {"id", random_id(kToolCallId)}, {"type", "function"}, {"function", {{"name", call.name}, {"arguments", call.arguments}}}};
    if (is_chunk) {
      entry["index"] = list.size();
    }
    list.push_back(std::move(entry));
  }
  return list;
}

Json message_json(const Delta& delta, bool is_chunk, bool has_role) {
  Json message = Json::object();
  if (has_role) {
    message["role"] = "assistant";
  }
  if (!delta.tool_calls.empty() && trimmed(delta.content).empty()) {
    message["content"] = nullptr;
  } else if (has_role || !delta.content.empty()) {
    message["content"] = delta.content;
  }
  if (!is_chunk) {
    message["refusal"] = nullptr;
  }
  if (!delta.reasoning.empty()) {
    message["reasoning_content"] = delta.reasoning;
  }
  if (!delta.tool_calls.empty()) {
    message["tool_calls"] = tool_calls_json(delta.tool_calls, is_chunk);
  }
  return message;
}

Json usage_json(const Usage& usage) {
  return {{"prompt_tokens", usage.prompt_tokens},
          {"completion_tokens", usage.completion_tokens},
          {"total_tokens", usage.prompt_tokens + usage.completion_tokens},
          {"prompt_tokens_details", {{"cached_tokens", usage.cached_tokens}}}};
}

}  // namespace

std::string random_id(std::size_t length) {
  constexpr std::string_view kAlphabet = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
  std::random_device device;
  std::mt19937_64 random((std::uint64_t{device()} << 32U) | device());
  std::string id(length, ' ');
  std::ranges::generate(id, [&] { return kAlphabet[random() % kAlphabet.size()]; });
  return id;
}

ResponseWriter::ResponseWriter(std::string model, const OutputOptions& options)
    : model_(std::move(model)),
      is_chat_(options.endpoint == Endpoint::kChat),
      is_stream_(options.stream),
      has_logprobs_(options.logprobs),
      id_((is_chat_ ? "chatcmpl-" : "cmpl-") + random_id(kLongId)),
      created_(std::time(nullptr)) {}

std::string ResponseWriter::completion(std::span<const Delta> choices, const Usage& usage) const {
  Json list = Json::array();
  for (const Delta& delta : choices) {
    list.push_back(choice(list.size(), delta, /*is_first=*/true));
  }
  Json response = envelope(std::move(list));
  response["usage"] = usage_json(usage);
  return serialize(response);
}

std::string ResponseWriter::chunk(std::size_t index, const Delta& delta, bool is_first) const {
  return serialize(envelope(Json::array({choice(index, delta, is_first)})));
}

Json ResponseWriter::choice(std::size_t index, const Delta& delta, bool is_first) const {
  Json json = {{"index", index}};
  if (is_chat_) {
    json[is_stream_ ? "delta" : "message"] = message_json(delta, is_stream_, is_first);
  } else {
    json["text"] = delta.content;
  }
  json["logprobs"] = nullptr;
  if (has_logprobs_) {
    json["logprobs"] = is_chat_ ? chat_logprobs_json(delta.logprobs) : text_logprobs_json(delta.logprobs);
  }
  json["finish_reason"] = delta.finish_reason.empty() ? Json() : Json(delta.finish_reason);
  if (!delta.row.is_null()) {
    json["row"] = delta.row;
  }
  return json;
}

Json ResponseWriter::envelope(Json choices) const {
  const std::string_view chat_object = is_stream_ ? "chat.completion.chunk" : "chat.completion";
  return {{"id", id_},
          {"object", is_chat_ ? chat_object : "text_completion"},
          {"created", created_},
          {"model", model_},
          {"choices", std::move(choices)}};
}

}  // namespace rhea::serve
