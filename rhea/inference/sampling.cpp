#include "rhea/inference/sampling.h"

#include "rhea/core/error.h"
#include "rhea/core/random.h"

#include <algorithm>
#include <cmath>
#include <numeric>
#include <vector>

namespace rhea {
namespace {

// Token ids from the likeliest on, sorted only as far as they are asked for: mostly a few of a hundred thousand.
class Ranking {
 public:
  explicit Ranking(std::span<const float> logits) : logits_(logits), order_(logits.size()) {
    std::iota(order_.begin(), order_.end(), 0);
  }
  std::int32_t operator[](std::size_t rank) {
    while (rank >= sorted_) {
      sort_more();
    }
    return order_[rank];
  }

 private:
  void sort_more() {
    const auto begin = order_.begin() + static_cast<std::ptrdiff_t>(sorted_);
    sorted_ = std::min(std::max<std::size_t>(4 * sorted_, 64), order_.size());
    std::partial_sort(
        begin, order_.begin() + static_cast<std::ptrdiff_t>(sorted_), order_.end(),
        [this](std::int32_t a, std::int32_t b) { return logits_[a] != logits_[b] ? logits_[a] > logits_[b] : a < b; });
  }

  std::span<const float> logits_;
  std::vector<std::int32_t> order_;
  std::size_t sorted_ = 0;
};

// Throws Error for NaN. One pass with a branch that is rarely taken: this runs for every token of every request.
std::ptrdiff_t first_maximum(std::span<const float> logits) {
  std::ptrdiff_t best = 0;
  float largest = -INFINITY;
  for (std::ptrdiff_t i = 0; i < std::ssize(logits); ++i) {
    if (logits[i] <= largest) [[likely]] {
      continue;
    }
    if (std::isnan(logits[i])) {
      fail(
          "the model's output is not a number (NaN): its weights are corrupt, training diverged, or it overflows float16 and "
          "needs the dtype float32");
    }
    largest = logits[i];
    best = i;
  }
  return best;
}

}  // namespace

void apply_repetition_penalty(std::span<float> logits, std::vector<std::int32_t> seen, double penalty) {
  std::ranges::sort(seen);
  const auto repeated = std::ranges::unique(seen);
  seen.erase(repeated.begin(), repeated.end());
  const auto factor = static_cast<float>(penalty);
  for (const std::int32_t token : seen) {
    if (static_cast<std::size_t>(token) < logits.size()) {
      float& logit = logits[static_cast<std::size_t>(token)];
      logit = logit > 0 ? logit / factor : logit * factor;
    }
  }
}

std::int32_t sample_token(std::span<const float> logits, const SamplingOptions& options, std::uint64_t draw) {
  const auto likeliest = logits.begin() + first_maximum(logits);
  if (options.temperature < 0 || (options.temperature > 0 && options.top_p < 0)) {
    fail_usage(
        "sample_token: temperature = {} and top_p = {} must not be negative; generate_options() resolves a config's defaults",
        options.temperature, options.top_p);
  }
  if (options.temperature <= 0.0) {
    return static_cast<std::int32_t>(likeliest - logits.begin());
  }
  // Probabilities relative to the likeliest token, so that nothing overflows.
  const auto weight = [&](float logit) { return std::exp((logit - *likeliest) / static_cast<float>(options.temperature)); };
  Ranking ranking(logits);
  std::size_t kept = logits.size();
  double total = 0.0;
  if (options.top_k > 0 && static_cast<std::size_t>(options.top_k) < kept) {
    kept = static_cast<std::size_t>(options.top_k);
    for (std::size_t rank = 0; rank < kept; ++rank) {
      total += weight(logits[ranking[rank]]);
    }
  } else {
    total = std::accumulate(logits.begin(), logits.end(), 0.0, [&](double sum, float logit) { return sum + weight(logit); });
  }
  if (options.top_p < 1.0) {
    double nucleus = 0.0;
    std::size_t size = 0;
    while (size < kept && (size == 0 || nucleus < options.top_p * total)) {
      nucleus += weight(logits[ranking[size++]]);
    }
    kept = size;
    total = nucleus;
  }
  if (options.min_p > 0.0) {
    std::size_t size = 0;
    total = 0.0;
    while (size < kept && (size == 0 || weight(logits[ranking[size]]) >= options.min_p)) {
      total += weight(logits[ranking[size++]]);
    }
    kept = size;
  }
  double remaining = uniform(stream_key(options.seed, "sample"), draw) * total;
  std::size_t rank = 0;
  for (; rank + 1 < kept; ++rank) {
    remaining -= weight(logits[ranking[rank]]);
    if (remaining < 0.0) {
      break;
    }
  }
  return ranking[rank];
}

}  // namespace rhea
