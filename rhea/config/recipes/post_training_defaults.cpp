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

void take_fraction_of_rate(FinetuneConfig& config, const KeyTable& keys, double fraction) {
  if (!keys.is_given("optimizer.lr") && !config.adapter.is_none() && config.optimizer.is_adamw() &&
      config.dependent_defaults.hidden_size) {
    config.optimizer.lr = fraction * tuned_learning_rate(config);
  }
}

void hold_out(ValidationConfig& validation, const KeyTable& keys, double share, std::int64_t most) {
  if (!keys.is_given("validation.share")) {
    validation.share = share;
    set_default(keys, "validation.max_examples", validation.max_examples, most);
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

}  // namespace

void DpoConfig::resolve_recipe(const KeyTable& keys, const EarlierRuns& earlier) {
  constexpr double kRateFraction = 0.5;
  constexpr std::int64_t kEpochs = 1;
  constexpr double kHeldOutShare = 0.1;
  if (earlier.saved) {
    keep_settings(keys, earlier.settings, {"dpo.loss"});
    if (dpo.is_supervised()) {
      keep_settings(keys, earlier.settings, {"dataset.small_dataset_epochs", "training.global_batch_size"});
      if (earlier.derived.contains("optimizer.lr")) {
        keep_settings(keys, earlier.settings, {"optimizer.lr"});
      }
    }
    return;
  }
  hold_out(validation, keys, kHeldOutShare, EvaluatorConfig().max_examples);
  if (!keys.is_given("dpo.loss")) {
    dpo.loss = "sigmoid_sft";
  }
  if (dpo.is_supervised()) {
    take_fraction_of_rate(*this, keys, kRateFraction);
    set_default(keys, "dataset.small_dataset_epochs", dataset.small_dataset_epochs, kEpochs);
  }
}

void GrpoConfig::resolve_recipe(const KeyTable& keys, const EarlierRuns& earlier) {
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
  take_fraction_of_rate(*this, keys, kRateFraction);
  if (!is_any_given(keys, {"grpo.group_size", "grpo.probe_size"})) {
    grpo.group_size = kGroupSize;
  }
  if (grpo.max_turns > 1) {
    set_default(keys, "dataset.columns", dataset.columns, std::vector<std::string>{"*"});
  }
  choose_lengths(*this, keys);
  hold_out(validation, keys, kHeldOutShare, kMostHeldOut);
  stop_when_reward_stalls(*this, keys);
}

}  // namespace rhea
