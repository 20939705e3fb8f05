#include "rhea/serve/parameters.h"

#include "rhea/core/text.h"
#include "rhea/serve/api_error.h"

#include <algorithm>
#include <array>
#include <limits>
#include <random>

namespace rhea::serve {
namespace {

// clang-format off
constexpr auto kCommonParameters = std::to_array<std::string_view>({
    "model", "max_tokens", "n", "stream", "stream_options", "stop", "logprobs", "seed", "temperature", "top_p", "top_k", "min_p",
    "presence_penalty", "frequency_penalty", "repetition_penalty", "logit_bias", "ignore_eos", "skip_special_tokens",
    "guided_choice"});
constexpr auto kChatParameters = std::to_array<std::string_view>({
    "messages", "max_completion_tokens", "top_logprobs", "tools", "tool_choice", "parallel_tool_calls", "reasoning_effort",
    "chat_template_kwargs", "response_format"});
constexpr auto kTextParameters = std::to_array<std::string_view>({"prompt", "echo"});
// These concern billing, logging or speed at other providers.
constexpr auto kIgnoredParameters = std::to_array<std::string_view>({
    "user", "metadata", "store", "service_tier", "safety_identifier", "prediction", "prompt_cache_key", "prompt_cache_retention",
    "prompt_cache_options", "cache_prompt"});
// clang-format on

// Unsupported parameters, with the one value (as JSON) that changes nothing.
constexpr auto kNeutralValues = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"response_format", R"({"type":"text"})"},
    {"modalities", R"(["text"])"},
    {"best_of", "1"},
    {"suffix", R"("")"},
    {"functions", "[]"},
    {"function_call", R"("none")"},
    {"verbosity", R"("medium")"},
});

bool is_accepted(Endpoint endpoint, std::string_view name) {
  const auto is_in = [&](const auto& names) { return std::ranges::find(names, name) != names.end(); };
  return is_in(kCommonParameters) || is_in(kIgnoredParameters) ||
         (endpoint == Endpoint::kChat ? is_in(kChatParameters) : is_in(kTextParameters));
}

double number_between(const JsonView& value, double least, double most) {
  const double number = value.number();
  if (number < least || number > most) {
    reject_parameter(value.key(), fmt::format("expected a number from {} to {}, got {}", least, most, number));
  }
  return number;
}

std::vector<std::pair<std::int32_t, float>> read_logit_bias(const JsonView& biases, std::int64_t vocab_size) {
  std::vector<std::pair<std::int32_t, float>> result;
  for (const auto& [key, bias] : biases.fields()) {
    const auto id = parse_number<std::int32_t>(key);
    if (!id || *id < 0 || *id >= vocab_size) {
      reject_parameter("logit_bias", fmt::format("{:?} is not a token id below {}", key, vocab_size));
    }
    result.emplace_back(*id, static_cast<float>(number_between(bias, -100, 100)));
  }
  return result;
}

}  // namespace

void reject_parameter(std::string_view name, std::string_view reason, std::string code) {
  throw ApiError(400, fmt::format("{}: {}", name, reason), std::move(code), std::string(name));
}

void reject_unsupported(Endpoint endpoint, const JsonView& body) {
  for (const auto& [name, value] : body.fields()) {
    if (value.is_null() || is_accepted(endpoint, name)) {
      continue;
    }
    const auto* neutral = std::ranges::find(kNeutralValues, name, [](const auto& entry) { return entry.first; });
    if (neutral == kNeutralValues.end()) {
      reject_parameter(name, "this endpoint does not support this parameter", "unsupported_parameter");
    }
    if (value.to_json() != neutral->second) {
      reject_parameter(name, fmt::format("only {} is supported", neutral->second), "unsupported_value");
    }
  }
}

Request read_sampling(const JsonView& body, const ServedModel& model) {
  constexpr double kGreedyBelow = 1e-5;  // dividing by less overflows fp32 logits
  using Limits = std::numeric_limits<std::int64_t>;
  const auto read = [&](std::string_view name, double least, double most, double& field) {
    field = body.has(name) ? number_between(body[name], least, most) : field;
  };
  Request request = model.defaults;
  SamplingOptions& sampling = request.sampling;
  read("temperature", 0, 100, sampling.temperature);
  read("top_p", 0, 1, sampling.top_p);
  read("min_p", 0, 1, sampling.min_p);
  read("presence_penalty", -2, 2, request.presence_penalty);
  read("frequency_penalty", -2, 2, request.frequency_penalty);
  read("repetition_penalty", 0.01, 100, request.repetition_penalty);
  if (sampling.temperature < kGreedyBelow) {
    sampling.temperature = 0;
  }
  if (body.has("top_k")) {  // vLLM's clients send -1 for "all"
    sampling.top_k = std::max<std::int64_t>(0, body["top_k"].integer(-1, Limits::max()));
  }
  sampling.seed =
      body.has("seed") ? static_cast<std::uint64_t>(body["seed"].integer(Limits::min(), Limits::max())) : std::random_device()();
  if (body.has("logit_bias")) {
    request.logit_bias = read_logit_bias(body["logit_bias"], model.vocab_size);
  }
  return request;
}

}  // namespace rhea::serve
