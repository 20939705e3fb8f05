// The defaults of training.seq_len and of a step's sequences. A small table of short rows fills few sequences, and LoRA learns
// more in smaller steps.

#include "rhea/config/spec/dataset_spec.h"
#include "rhea/config/spec/resolve.h"
#include "rhea/core/log.h"

#include <algorithm>
#include <array>
#include <cmath>

namespace rhea {
namespace {

constexpr std::int64_t kRowsPerStep = 5;
constexpr std::int64_t kPairsPerStep = 8;

// The sequence length is also the context of evaluation, whose rows may be longer, so it holds the longest row twice.
std::int64_t length_of_small_steps(const ExampleLengths& rows, const FinetuneConfig& config) {
  constexpr std::int64_t kMultiple = 64;
  constexpr std::int64_t kShortest = 256;
  if (rows.examples == 0) {
    return INT64_MAX;
  }
  const std::int64_t few_rows = (config.counts_pairs() ? kPairsPerStep : kRowsPerStep) * rows.tokens / rows.examples;
  const std::int64_t length = std::max({kShortest, few_rows, rows.tokens / kEnoughStepsPerEpoch, 2 * rows.longest});
  return (length + kMultiple - 1) / kMultiple * kMultiple;
}

bool has_small_steps(const FinetuneConfig& config) {
  return !config.dataset.outputs.empty() || config.counts_pairs();
}

// Whoever counts steps or sequences means those of the usual length, and a split sequence needs a length that its ranks divide.
bool may_shorten_steps(const FinetuneConfig& config, const KeyTable& keys) {
  constexpr std::array kStepKeys = {"training.steps", "training.local_batch_size", "training.global_batch_size",
                                    "lr_scheduler.total_steps", "eval.max_new_tokens"};
  const bool counts_steps = std::ranges::any_of(kStepKeys, [&keys](const char* name) { return keys.is_given(name); });
  const bool splits_sequences = config.parallelism.context_parallel_degree > 1 || config.parallelism.tensor_parallel_degree > 1;
  const bool is_tuned = !config.adapter.is_none() && config.optimizer.is_adamw() && config.dataset.packing == "greedy";
  return has_small_steps(config) && is_tuned && !counts_steps && !splits_sequences;
}

std::int64_t length_of_new_run(const FinetuneConfig& config, const KeyTable& keys, const LengthFacts& facts) {
  const std::int64_t usual = config.training.seq_len;
  const bool may_grow = config.dataset.overlong == "auto" && !config.dataset.streaming;
  const bool may_shrink = may_shorten_steps(config, keys);
  const ExampleLengths lengths = may_grow || may_shrink ? facts.measure() : ExampleLengths();
  if (may_grow && lengths.needed > usual) {
    return std::max(usual, facts.longest_that_fits(lengths.needed));
  }
  const std::int64_t small = may_shrink ? length_of_small_steps(lengths, config) : usual;
  if (small >= usual) {
    return usual;
  }
  const std::int64_t fitting = facts.longest_that_fits(small);  // 0 if the model cannot be read
  return fitting > 0 ? std::min(small, fitting) : small;
}

std::int64_t length_at_position(const FinetuneConfig& config, std::int64_t saved, const LengthFacts& facts) {
  const std::int64_t usual = config.training.seq_len;
  if (saved >= usual || !has_small_steps(config)) {
    return std::max(saved, usual);
  }
  const bool has_new_rows = std::ranges::count(config.checkpoint.exclude_from_loading, "data") > 0;
  return has_new_rows ? std::clamp(length_of_small_steps(facts.measure(), config), saved, usual) : saved;
}

void choose_sequence_length(FinetuneConfig& config, const KeyTable& keys, const EarlierRuns& earlier, const LengthFacts& facts) {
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
  DatasetSpec spec = spec_of(config.dataset);
  const bool packs_examples = config.dataset.packing == "greedy" && !config.counts_pairs() && config.dataset.format != "prompt";
  spec.filled_tokens = earlier.position ? earlier.position->filled_tokens : (packs_examples && length > usual ? usual : 0);
  set_spec(config.dataset, std::move(spec));
  if (earlier.saved || length == usual) {
    return;
  }
  if (length > usual) {
    log_info("training.seq_len = {}, because examples are longer than the default {}", length, usual);
    return;
  }
  if (config.counts_pairs()) {
    log_info("training.seq_len = {}, so that a step has fewer pairs", length);
    return;
  }
  log_info("training.seq_len = {}, because a small table learns more in smaller steps", length);
  if (!keys.is_given("optimizer.lr") && !config.adapter.is_none() && config.dependent_defaults.hidden_size) {
    const double factor = std::sqrt(static_cast<double>(length) / static_cast<double>(usual));
    config.optimizer.lr = std::stod(fmt::format("{:.1e}", factor * config.optimizer.lr));
  }
}

// Returns the sequences that a default step needs; 0: the recipe's own default holds.
std::int64_t sequences_per_step(const FinetuneConfig& config, const LengthFacts& facts) {
  const ExampleLengths pairs = config.counts_pairs() ? facts.measure() : ExampleLengths();
  if (pairs.examples == 0) {
    return 0;
  }
  const std::int64_t per_sequence = std::max<std::int64_t>(1, config.training.seq_len * pairs.examples / pairs.tokens);
  const std::int64_t sequences = (kPairsPerStep + (per_sequence / 2)) / per_sequence;
  return sequences > facts.ranks ? sequences : 0;
}

void choose_global_batch(FinetuneConfig& config, const KeyTable& keys, const LengthFacts& facts) {
  if (keys.is_given("training.global_batch_size") || keys.is_given("training.local_batch_size")) {
    return;
  }
  if (const std::int64_t sequences = sequences_per_step(config, facts); sequences > 0) {
    config.training.global_batch_size = (sequences + facts.ranks - 1) / facts.ranks * facts.ranks;
  }
}

}  // namespace

void resolve_sequence_length(FinetuneConfig& config, const KeyTable& keys, const EarlierRuns& earlier, const LengthFacts& facts) {
  choose_sequence_length(config, keys, earlier, facts);
  if (!earlier.saved && !earlier.position) {
    choose_global_batch(config, keys, facts);
  }
}

}  // namespace rhea
