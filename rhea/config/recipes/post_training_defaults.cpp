// The defaults of `rhea dpo` and `rhea grpo` for a new run. benchmarks/README.md has the measurements behind them.
#include "rhea/config/recipes/dpo_config.h"
#include "rhea/config/recipes/grpo_config.h"
#include "rhea/config/rules/rules.h"
#include "rhea/config/spec/resolve.h"

#include <algorithm>

namespace rhea {
namespace {

bool is_any_given(const KeyTable& keys, std::initializer_list<std::string_view> names) {
  return std::ranges::any_of(names, [&keys](std::string_view name) { return keys.is_given(name); });
}

void take_fraction_of_rate(FinetuneConfig& config, const KeyTable& keys, const std::function<double()>& rate, double fraction) {
  if (keys.is_given("optimizer.lr") || config.adapter.is_none() || !config.optimizer.is_adamw()) {
    return;
  }
  if (const double known = rate(); known > 0) {
    config.optimizer.lr = fraction * known;
  }
}

void hold_out(ValidationConfig& validation, const KeyTable& keys, double share, std::int64_t most) {
  if (!keys.is_given("validation.share")) {
    validation.share = share;
    set_default(keys, "validation.max_examples", validation.max_examples, most);
  }
}

void resolve_dpo(DpoConfig& config, const KeyTable& keys, const EarlierRuns& earlier, const std::function<double()>& rate) {
  constexpr double kRateFraction = 0.5;
  constexpr std::int64_t kEpochs = 1;
  constexpr double kHeldOutShare = 0.1;
  if (earlier.saved) {
    keep_settings(keys, earlier.settings, {"dpo.loss"});
    if (config.dpo.is_supervised()) {
      keep_settings(keys, earlier.settings, {"dataset.small_dataset_epochs", "training.global_batch_size"});
      if (earlier.derived.contains("optimizer.lr")) {
        keep_settings(keys, earlier.settings, {"optimizer.lr"});
      }
    }
    return;
  }
  hold_out(config.validation, keys, kHeldOutShare, EvaluatorConfig().max_examples);
  if (!keys.is_given("dpo.loss")) {
    config.dpo.loss = "sigmoid_sft";
  }
  if (config.dpo.is_supervised()) {
    take_fraction_of_rate(config, keys, rate, kRateFraction);
    set_default(keys, "dataset.small_dataset_epochs", config.dataset.small_dataset_epochs, kEpochs);
  }
}

void stop_when_reward_stalls(GrpoConfig& config, const KeyTable& keys) {
  constexpr std::int64_t kStepsPerCheck = 20;
  constexpr std::int64_t kChecksWithoutGain = 3;
  const bool has_own_plan =
      is_any_given(keys, {"training.steps", "dataset.epochs", "eval.freq", "eval.patience", "eval.keep_best"});
  if (has_own_plan || !obstacle_to(RunFeature::kSelection, RunFeatures(config)).empty()) {
    return;
  }
  config.eval.freq = kStepsPerCheck;
  config.eval.patience = kChecksWithoutGain;
  set_default(keys, "validation.freq", config.validation.freq, kStepsPerCheck);
}

void choose_lengths(GrpoConfig& config, const KeyTable& keys) {
  constexpr std::int64_t kPromptRoom = 512;
  GrpoSection& grpo = config.grpo;
  if (!keys.is_given("grpo.max_new_tokens")) {
    grpo.max_new_tokens = 0;
  }
  TrainingConfig& training = config.training;
  set_default(keys, "training.seq_len", training.seq_len, std::max(training.seq_len, grpo.max_new_tokens + kPromptRoom));
  if (!config.dataset.streaming) {
    set_default(keys, "dataset.overlong", config.dataset.overlong, std::string("auto"));
  }
}

void resolve_grpo(GrpoConfig& config, const KeyTable& keys, const EarlierRuns& earlier, const std::function<double()>& rate) {
  constexpr double kRateFraction = 0.1;
  constexpr std::int64_t kGroupSize = 4;
  constexpr double kHeldOutShare = 0.15;
  constexpr std::int64_t kMostHeldOut = 100;
  if (earlier.saved) {
    keep_settings(keys, earlier.settings,
                  {"optimizer.lr", "grpo.group_size", "training.seq_len", "dataset.overlong", "dataset.columns",
                   "grpo.max_new_tokens", "eval.freq", "eval.patience", "validation.freq"});
    return;
  }
  take_fraction_of_rate(config, keys, rate, kRateFraction);
  if (!is_any_given(keys, {"grpo.group_size", "grpo.probe_size"})) {
    config.grpo.group_size = kGroupSize;
  }
  if (config.grpo.max_turns > 1) {
    set_default(keys, "dataset.columns", config.dataset.columns, std::vector<std::string>{"*"});
  }
  choose_lengths(config, keys);
  hold_out(config.validation, keys, kHeldOutShare, kMostHeldOut);
  stop_when_reward_stalls(config, keys);
}

}  // namespace

bool counts_pairs(const FinetuneConfig& config) {
  const auto* dpo = dynamic_cast<const DpoConfig*>(&config);
  return dpo != nullptr && dpo->dpo.is_supervised();
}

void resolve_post_training(FinetuneConfig& config, const KeyTable& keys, const EarlierRuns& earlier,
                           const std::function<double()>& finetuning_rate) {
  if (auto* dpo = dynamic_cast<DpoConfig*>(&config)) {
    resolve_dpo(*dpo, keys, earlier, finetuning_rate);
  } else if (auto* grpo = dynamic_cast<GrpoConfig*>(&config)) {
    resolve_grpo(*grpo, keys, earlier, finetuning_rate);
  }
}

}  // namespace rhea
