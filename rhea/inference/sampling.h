// Choosing the next token from the model's logits: the likeliest one, or one drawn with temperature, top-k and top-p.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

namespace rhea {

struct SamplingOptions {
  double temperature = 1.0;  // 0: always the likeliest token
  std::int64_t top_k = 0;    // only the k likeliest tokens; 0: all
  double top_p = 1.0;        // only the likeliest tokens that together have this probability (Holtzman et al. 2020)
  std::uint64_t seed = 42;
  double min_p = 0.0;  // drops tokens whose probability is below this fraction of the likeliest token's
};

// The token chosen from logits [vocab]. `draw` numbers the draws of one stream: the same (options, logits, draw) always return
// the same token. Ties go to the smaller id. Throws Error if a logit is not a number.
std::int32_t sample_token(std::span<const float> logits, const SamplingOptions& options, std::uint64_t draw);

// Lowers the logit of each seen token once, however often it occurs, as transformers does.
void apply_repetition_penalty(std::span<float> logits, std::vector<std::int32_t> seen, double penalty);

}  // namespace rhea
