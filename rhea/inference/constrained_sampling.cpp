#include "rhea/inference/constrained_sampling.h"

namespace rhea {

// Checking one token is far cheaper than masking all, and the model's own choice is mostly allowed. Drawing again after a
// rejection gives the masked distribution exactly, unless top_k, top_p or min_p cut off different tokens in the two draws.
std::optional<std::int32_t> sample_in_grammar(std::span<float> logits, const SamplingOptions& options, std::uint64_t draw,
                                              GrammarState& state) {
  constexpr std::uint64_t kSecondDraws = std::uint64_t{1} << 40U;
  if (const std::int32_t token = sample_token(logits, options, draw); state.accept(token)) {
    return token;
  }
  state.mask(logits);
  if (const std::int32_t token = sample_token(logits, options, kSecondDraws + draw); state.accept(token)) {
    return token;
  }
  const std::int32_t likeliest = sample_token(logits, {.temperature = 0}, draw);  // rounding can draw a masked token
  return state.accept(likeliest) ? std::optional(likeliest) : std::nullopt;
}

}  // namespace rhea
