// Writes completions and their stream chunks in OpenAI's JSON schemas.
#pragma once

#include "rhea/serve/choice_decoder.h"

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <span>
#include <string>

namespace rhea::serve {

struct Usage {
  std::int64_t prompt_tokens = 0, cached_tokens = 0, completion_tokens = 0;
  std::int64_t reasoning_tokens = 0;  // among the completion's
};

inline constexpr std::size_t kLongId = 24;
inline constexpr std::size_t kToolCallId = 9;  // Mistral's templates reject any other length when the call is sent back

std::string random_id(std::size_t length);

class ResponseWriter {
 public:
  ResponseWriter(std::string model, const OutputOptions& options);

  [[nodiscard]] std::string completion(std::span<const Delta> choices, const Usage& usage) const;
  // A chat's role belongs in the first chunk of a choice only: clients concatenate repeated strings.
  [[nodiscard]] std::string chunk(std::size_t index, const Delta& delta, bool is_first) const;

 private:
  [[nodiscard]] nlohmann::ordered_json choice(std::size_t index, const Delta& delta, bool is_first) const;
  [[nodiscard]] nlohmann::ordered_json envelope(nlohmann::ordered_json choices) const;

  std::string model_;
  bool is_chat_, is_stream_, has_logprobs_;
  std::string id_;
  std::int64_t created_;
};

}  // namespace rhea::serve
