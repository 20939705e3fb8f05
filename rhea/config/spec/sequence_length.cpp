// The default of training.seq_len. A small table of short rows fills few sequences, and LoRA learns more in smaller steps.

#include "rhea/config/spec/resolve.h"
#include "rhea/core/log.h"

#include <algorithm>
#include <array>
#include <cmath>

namespace rhea {
namespace {

// The sequence length is also the context of evaluation, and swapped values lengthen rows, so it holds the longest row twice.
std::int64_t length_of_small_steps(const ExampleLengths& rows) {
  constexpr std::int64_t kRowsPerStep = 5;
  constexpr std::int64_t kMultiple = 64;
  constexpr std::int64_t kShortest = 256;
  if (rows.examples == 0) {
    return INT64_MAX;
  }
  const std::int64_t few_rows = kRowsPerStep * rows.tokens / rows.examples;
  const std::int64_t length = std::max({kShortest, few_rows, rows.tokens / kEnoughStepsPerEpoch, 2 * rows.longest});
  return (length + kMultiple - 1) / kMultiple * kMultiple;
}

// Whoever counts steps or sequences means those of the usual length, and a split sequence needs a length that its ranks divide.
bool may_shorten_steps(const FinetuneConfig& config, const KeyTable& keys) {
  constexpr std::array kStepKeys = {"training.steps", "training.local_batch_size", "training.global_batch_size",
                                    "lr_scheduler.total_steps", "eval.max_new_tokens"};
  const bool counts_steps = std::ranges::any_of(kStepKeys, [&keys](const char* name) { return keys.is_given(name); });
  const bool splits_sequences = config.parallelism.context_parallel_degree > 1 || config.parallelism.tensor_parallel_degree > 1;
  const bool is_tuned = !config.adapter.is_none() && config.optimizer.is_adamw() && config.dataset.packing == "greedy";
  return !config.dataset.outputs.empty() && is_tuned && !counts_steps && !splits_sequences;
}

std::int64_t length_of_new_run(const FinetuneConfig& config, const KeyTable& keys, const LengthFacts& facts) {
  const std::int64_t usual = config.training.seq_len;
  const bool may_grow = config.dataset.overlong == "auto" && !config.dataset.streaming;
  const bool may_shrink = may_shorten_steps(config, keys);
  const ExampleLengths lengths = may_grow || may_shrink ? facts.measure() : ExampleLengths();
  if (may_grow && lengths.usual_maximum > usual) {
    return std::max(usual, facts.longest_that_fits(lengths.usual_maximum));
  }
  const std::int64_t small = may_shrink ? length_of_small_steps(lengths) : usual;
  if (small >= usual) {
    return usual;
  }
  const std::int64_t fitting = facts.longest_that_fits(small);  // 0 if the model cannot be read
  return fitting > 0 ? std::min(small, fitting) : small;
}

std::int64_t length_at_position(const FinetuneConfig& config, std::int64_t saved, const LengthFacts& facts) {
  const std::int64_t usual = config.training.seq_len;
  if (saved >= usual || config.dataset.outputs.empty()) {
    return std::max(saved, usual);
  }
  const bool has_new_rows = std::ranges::count(config.checkpoint.exclude_from_loading, "data") > 0;
  return has_new_rows ? std::clamp(length_of_small_steps(facts.measure()), saved, usual) : saved;
}

}  // namespace

void resolve_sequence_length(FinetuneConfig& config, const KeyTable& keys, const EarlierRuns& earlier, const LengthFacts& facts) {
  if (keys.is_given("training.seq_len")) {
    return;
  }
  if (const std::int64_t context = facts.context(); context > 0 && context < config.training.seq_len) {
    config.training.seq_len = context;
    log_info("training.seq_len = {}, which is the model's context", context);
  }
  if (!config.dependent_defaults.fits_sequence_length) {
    return;
  }
  const std::int64_t usual = config.training.seq_len;
  const std::int64_t length =
      earlier.position ? length_at_position(config, earlier.position->seq_len, facts) : length_of_new_run(config, keys, facts);
  config.training.seq_len = length;
  if (earlier.saved || length == usual) {
    return;
  }
  if (length > usual) {
    log_info("training.seq_len = {}, because examples are longer than the default {}", length, usual);
    return;
  }
  log_info("training.seq_len = {}, because a small table learns more in smaller steps", length);
  if (!keys.is_given("optimizer.lr") && !config.adapter.is_none() && config.dependent_defaults.hidden_size) {
    const double factor = std::sqrt(static_cast<double>(length) / static_cast<double>(usual));
    config.optimizer.lr = std::stod(fmt::format("{:.1e}", factor * config.optimizer.lr));
  }
}

}  // namespace rhea
