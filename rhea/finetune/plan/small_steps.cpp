#include "rhea/finetune/plan/small_steps.h"

#include "rhea/config/recipes/earlier_run.h"
#include "rhea/config/run_config.h"
#include "rhea/core/log.h"
#include "rhea/core/log_filter.h"
#include "rhea/core/stop_signal.h"
#include "rhea/data/sample_formats/sample_format.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/eval/run_data.h"
#include "rhea/finetune/base_model.h"
#include "rhea/train/build.h"
#include "rhea/train/builders/dataset.h"

#include <algorithm>
#include <array>
#include <cmath>

namespace rhea {
namespace {

constexpr std::int64_t kRowsPerSmallStep = 5;
constexpr std::int64_t kEnoughStepsPerEpoch = 80;

struct RowLengths {
  std::int64_t rows = 0;
  std::int64_t tokens = 0;
  std::int64_t longest = 0;
};

// Stops after `most_tokens`.
RowLengths measure_rows(const DatasetConfig& dataset, const SampleFormat& format, const Tokenizer& tokenizer,
                        std::int64_t most_tokens) {
  RowLengths lengths;
  visit_records(dataset_files(dataset, dataset.path), format.named_columns(), [&](const JsonView& record) {
    std::vector<Sample> samples;
    format.add_samples(record, samples);
    const std::int64_t tokens = std::ssize(tokenizer.encode_with_special_tokens(samples.front().text));
    lengths.rows += tokens > 0 ? 1 : 0;
    lengths.tokens += tokens;
    lengths.longest = std::max(lengths.longest, tokens);
    return lengths.tokens < most_tokens;
  });
  return lengths;
}

// The sequence length is also the context of evaluation, and swapped values lengthen rows, so it holds the longest row twice.
std::int64_t length_of_small_steps(const FinetuneConfig& config) {
  constexpr std::int64_t kMultiple = 64;
  constexpr std::int64_t kShortest = 256;
  const LogFilter said_by_the_plan(LogFilter::Drops::kAll);
  const auto tokenizer =
      build_tokenizer(config.tokenizer, open_model_header(config.model.path, /*needs_tokenizer=*/true).tokenizer);
  const auto format = build_format(resolve_format(config.dataset), *tokenizer);
  const RowLengths all = measure_rows(config.dataset, *format, *tokenizer, kEnoughStepsPerEpoch * config.training.seq_len);
  const std::int64_t few_rows = kRowsPerSmallStep * all.tokens / std::max<std::int64_t>(all.rows, 1);
  std::int64_t length = std::max({kShortest, few_rows, all.tokens / kEnoughStepsPerEpoch, 2 * all.longest});
  if (length < config.training.seq_len && config.validation.enable && !holds_out_examples(config.validation)) {
    const DatasetConfig validation = validation_dataset(config.dataset, config.validation);
    length = std::max(length, 2 * measure_rows(validation, *format, *tokenizer, INT64_MAX).longest);
  }
  return (length + kMultiple - 1) / kMultiple * kMultiple;
}

// Whoever counts steps or sequences means those of the usual length, and a split sequence needs a length that its ranks divide.
bool may_shorten_steps(const FinetuneConfig& config, const KeyTable& keys) {
  constexpr std::array kStepKeys = {"training.steps", "training.local_batch_size", "training.global_batch_size",
                                    "lr_scheduler.total_steps", "eval.max_new_tokens"};
  const bool counts_steps = std::ranges::any_of(kStepKeys, [&keys](const char* name) { return keys.is_given(name); });
  const bool splits_sequences = config.parallelism.context_parallel_degree > 1 || config.parallelism.tensor_parallel_degree > 1;
  const bool is_tuned = !config.adapter.is_none() && config.optimizer.is_adamw() && config.dataset.packing == "greedy";
  return is_tuned && !counts_steps && !splits_sequences;
}

std::int64_t length_of_table_run(const FinetuneConfig& config, const KeyTable& keys, const std::optional<FinetuneConfig>& saved) {
  const auto earlier = settings_of_loaded_position(config, saved);
  if (earlier && std::ranges::count(config.checkpoint.exclude_from_loading, "data") == 0) {
    return earlier->seq_len;
  }
  try {
    if (earlier) {
      return std::max(earlier->seq_len, length_of_small_steps(config));  // its new data may have longer rows
    }
    return may_shorten_steps(config, keys) ? length_of_small_steps(config) : config.training.seq_len;
  } catch (const Stopped&) {
    throw;
  } catch (const Error&) {
    return config.training.seq_len;  // the plan reports what is wrong with the data or the model, with advice
  }
}

}  // namespace

bool shorten_steps_of_table(FinetuneConfig& config, const KeyTable& keys) {
  if (!config.dependent_defaults.finds_length || !is_table(config.dataset) || keys.is_given("training.seq_len")) {
    return false;
  }
  const std::optional<FinetuneConfig> saved = resumed_config(config.job.dump_folder);
  const std::int64_t usual = config.training.seq_len;
  const std::int64_t length = length_of_table_run(config, keys, saved);
  if (length >= usual) {
    return false;
  }
  config.training.seq_len = length;
  if (saved) {
    return true;  // its rate is saved too
  }
  log_info("training.seq_len = {}, because a small table learns more in smaller steps", length);
  if (!keys.is_given("optimizer.lr") && !config.adapter.is_none()) {
    const double factor = std::sqrt(static_cast<double>(length) / static_cast<double>(usual));
    config.optimizer.lr = std::stod(fmt::format("{:.1e}", factor * config.optimizer.lr));
  }
  return true;
}

}  // namespace rhea
