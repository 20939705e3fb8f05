// The defaults of the fine-tuning recipes that depend on other settings. benchmarks/README.md explains the tuned ones.
#include "rhea/config/finetune_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <map>

#include "rhea/config/child_keys.h"
#include "rhea/config/pretrain_config.h"
#include "rhea/config/rules/rules.h"
#include "rhea/config/run_config.h"
#include "rhea/config/scaling/auto_settings.h"
#include "rhea/config/spec/resolve.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"

namespace rhea {
namespace {

constexpr double kTunedDecayRatio = 0.5;
constexpr double kTunedBeta2 = 0.95;
constexpr std::int64_t kReliableExamples = 100;  // at which the noise of a check is about the gain that the search looks for
constexpr double kLearnedProbability = 0.95;

// Measured at 576 and 960. Beyond them it falls as 1 / width, to the customary 2e-4 for the largest models.
double lora_learning_rate(std::int64_t hidden_size) {
  return std::clamp(1.152 / static_cast<double>(hidden_size), 2e-4, 2e-3);
}

// Such a run only has to adapt to the rounding. The full rate would undo what the decay of the first run has gained.
bool quantizes_trained_adapter(const FinetuneConfig& config) {
  const auto& has_adapter = config.dependent_defaults.has_adapter;
  return config.model.qat != "none" && has_adapter && has_adapter();
}

FinetuneConfig with_tuned_defaults(FinetuneConfig config, const KeyTable& keys) {
  config.optimizer.beta2 = kTunedBeta2;
  config.lr_scheduler.decay_ratio = kTunedDecayRatio;
  config.dataset.small_dataset_epochs = 0;
  if (!keys.is_given("optimizer.lr") && config.dependent_defaults.hidden_size) {
    config.optimizer.lr = tuned_learning_rate(config);
  }
  return config;
}

void adopt_tuned_keys(FinetuneConfig& config, const KeyTable& keys, const FinetuneConfig& source) {
  set_default(keys, "optimizer.lr", config.optimizer.lr, source.optimizer.lr);
  set_default(keys, "optimizer.beta2", config.optimizer.beta2, source.optimizer.beta2);
  set_default(keys, "lr_scheduler.decay_ratio", config.lr_scheduler.decay_ratio, source.lr_scheduler.decay_ratio);
  set_default(keys, "dataset.small_dataset_epochs", config.dataset.small_dataset_epochs, source.dataset.small_dataset_epochs);
}

// Tells whether a column map only adds empty entries to another, as a new run does with the given one.
bool completes(std::span<const std::string> map, std::span<const std::string> given) {
  const auto is_empty = [](const std::string& entry) { return entry.ends_with('='); };
  return !given.empty() && map.size() > given.size() && std::ranges::equal(map.first(given.size()), given) &&
         std::ranges::all_of(map.subspan(given.size()), is_empty);
}

// The parent is not asked again when a run resumes: it may have been trained further.
void keep_inherited_settings(FinetuneConfig& config, const KeyTable& keys, const EarlierRuns& earlier) {
  for (const Key& key : keys.keys()) {
    if (is_inherited(keys, key)) {
      keep_settings(keys, earlier.derived, {key.full_name()});
    }
  }
  if (!may_have_several_outputs(config.dataset)) {
    set_default(keys, "dataset.response_form", config.dataset.response_form, DatasetConfig().response_form);
  }
  keep_settings(keys, earlier.derived, {"dataset.split", "model.image_tokens"});
  if (earlier.saved && completes(earlier.saved->dataset.column_map, config.dataset.column_map)) {
    config.dataset.column_map = earlier.saved->dataset.column_map;
  }
  if (config.validation.path.empty()) {
    keep_settings(keys, earlier.derived, {"validation.split", "validation.path"});
  }
  if (earlier.saved && config.dataset.format == "prompt") {
    inherit_keys(InChild::kForChats, earlier.saved->dataset, keys, config.dataset);
  }
}

// Explicit training.steps wins over the default epochs. A run that began with them keeps them.
void resolve_epochs(FinetuneConfig& config, const KeyTable& keys, const std::optional<FinetuneConfig>& saved) {
  const bool has_default_epochs =
      config.dataset.epochs < 0 && !keys.is_given("dataset.epochs") && !keys.is_given("dataset.small_dataset_epochs");
  const bool counts_steps = saved ? saved->dataset.epochs == 0 : !config.training.find_length;
  if (has_default_epochs && counts_steps && keys.is_given("training.steps")) {
    config.dataset.epochs = 0;
  }
}

bool finds_length_by_default(const FinetuneConfig& config, const KeyTable& keys) {
  constexpr std::array kLengthKeys = {"dataset.small_dataset_epochs", "training.steps", "lr_scheduler.decay_ratio"};
  const RunFeatures features(config);
  const bool has_budget = features.has(RunFeature::kBudget) || features.has(RunFeature::kTargetLoss);
  const bool has_length = std::ranges::any_of(kLengthKeys, [&keys](const char* name) { return keys.is_given(name); });
  const bool is_tuned = (!config.adapter.is_none() || config.dependent_defaults.tunes_full) && config.optimizer.is_adamw();
  return config.dependent_defaults.finds_length && is_tuned && !has_budget && !has_length &&
         obstacle_to(RunFeature::kFindLength, features).empty();
}

// Only explicit epochs or a restart of the data end the search of a run that resumes: otherwise it may have passed the epochs
// that -1 means without it.
void resolve_find_length(FinetuneConfig& config, const KeyTable& keys, const std::optional<FinetuneConfig>& saved) {
  bool& finds_length = config.training.find_length;
  if (!keys.is_given("eval.find_length")) {
    finds_length = saved ? saved->training.find_length : finds_length_by_default(config, keys);
  }
  std::vector<std::string>& excluded = config.checkpoint.exclude_from_loading;
  const bool searches_on = saved && saved->training.find_length && config.dataset.epochs < 0 && config.checkpoint.load_step < 0;
  if (searches_on && RunFeatures(*saved).has(RunFeature::kRestartedData) && excluded == saved->checkpoint.exclude_from_loading) {
    excluded.clear();  // a saved run that has both has applied it, and goes on with the search
  }
  const RunFeatures features(config);
  const bool has_new_length = config.dataset.epochs >= 0 || features.has(RunFeature::kRestartedData);
  if (has_new_length && !is_asked_for(keys, "eval.find_length")) {
    finds_length = false;
  }
  const std::string_view change = finds_length ? obstacle_to(RunFeature::kFindLength, features) : "eval.find_length=false";
  if (saved && saved->training.find_length && !has_new_length && !change.empty()) {
    fail_usage("the run in {} finds its own length, which {} would end. To continue it so, also give dataset.epochs",
               config.job.dump_folder, change);
  }
  if (!saved && finds_length && !keys.is_given("lr_scheduler.decay_ratio")) {
    config.lr_scheduler.decay_ratio = kTunedDecayRatio;
  }
}

// A new run from another's config.toml takes that run's choice as far as its own settings allow.
void resolve_keep_best(FinetuneConfig& config, const KeyTable& keys, const EarlierRuns& earlier) {
  const DatasetConfig& dataset = config.dataset;
  const bool has_epochs = dataset.epochs > 1 || (dataset.epochs < 0 && dataset.small_dataset_epochs != 1) ||
                          (dataset.epochs == 0 && keys.is_given("training.steps"));
  const bool is_wanted = !earlier.saved || earlier.derived.contains("eval.keep_best");
  if (config.training.find_length || !is_wanted || is_asked_for(keys, "eval.keep_best")) {
    return;
  }
  const bool is_declined = !earlier.saved && keys.is_given("eval.keep_best") && !config.eval.keep_best;
  const bool has_checks = has_epochs || config.eval.freq > 0;
  const bool is_implied = config.eval.patience > 0;
  config.eval.keep_best =
      has_checks && !is_declined && !is_implied && obstacle_to(RunFeature::kSelection, RunFeatures(config)).empty();
}

void resolve_search_limits(FinetuneConfig& config, const KeyTable& keys, const std::optional<FinetuneConfig>& saved) {
  constexpr const char* kReliable = "eval.reliable_examples";
  constexpr const char* kLearned = "eval.learned_probability";
  for (const Key& key : keys.keys()) {
    const bool is_limit = key.full_name() == kReliable || key.full_name() == kLearned;
    if (is_limit && origin_of(key) == ValueOrigin::kCommandLine && !saved && !config.training.find_length) {
      fail_usage("{} would have no effect: it needs eval.find_length", key.full_name());
    }
  }
  if (config.dependent_defaults.finds_length) {
    const double learned = config.dataset.outputs.empty() ? kLearnedProbability : 0;
    set_default(keys, kReliable, config.eval.reliable_examples, saved ? saved->eval.reliable_examples : kReliableExamples);
    set_default(keys, kLearned, config.training.learned_probability, saved ? saved->training.learned_probability : learned);
  }
}

// A narrow model is no assistant, and the weights of an initial checkpoint are not those that replay would keep.
bool replays_by_default(const FinetuneConfig& config, const KeyTable& keys) {
  const FinetuneDefaults& defaults = config.dependent_defaults;
  const bool is_tuned = defaults.tunes_lora || config.learns_preferences();
  return is_tuned && !keys.is_given("optimizer.lr") && !config.adapter.is_none() && config.dataset.outputs.empty() &&
         config.checkpoint.initial_load_path.empty() && defaults.hidden_size && defaults.hidden_size() > kWidestNarrowModel;
}

void resolve_replay(FinetuneConfig& config, const KeyTable& keys, const std::optional<FinetuneConfig>& saved) {
  if (saved) {
    set_default(keys, "adapter.replay", config.adapter.replay, saved->adapter.replay);
  } else if (replays_by_default(config, keys)) {
    set_default(keys, "adapter.replay", config.adapter.replay, -1.0);
  }
}

// A position in the data holds only for the packing that it was saved under, and the same examples.
void resolve_data_order(FinetuneConfig& config, const KeyTable& keys, const std::optional<PositionSettings>& earlier) {
  DatasetConfig& dataset = config.dataset;
  if (earlier && earlier->dataset.overlong == "drop" && dataset.overlong == "auto" && dataset.packing != "concat") {
    set_default(keys, "dataset.overlong", dataset.overlong, earlier->dataset.overlong);
  }
  if (earlier && earlier->dataset.packing == "best_fit" && dataset.packing == "greedy") {
    set_default(keys, "dataset.packing", dataset.packing, earlier->dataset.packing);
  }
}

ValidationConfig with_new_validation_defaults(const FinetuneConfig& config, const KeyTable& keys) {
  ValidationConfig validation = config.validation;
  if (!config.dataset.outputs.empty() && validation.split_by == "prompt_hash") {
    validation.split_by = "row_hash";
  }
  if (!config.dependent_defaults.finds_length) {
    return validation;
  }
  if (!keys.is_given("validation.share")) {
    validation.share = 0.1;
    validation.max_examples = EvaluatorConfig().max_examples;
  }
  if (!keys.is_given("validation.freq")) {
    validation.max_overhead = 0.02;
  }
  return validation;
}

void resolve_validation(FinetuneConfig& config, const KeyTable& keys, const std::optional<FinetuneConfig>& saved) {
  ValidationConfig& validation = config.validation;
  const ValidationConfig source = saved ? saved->validation : with_new_validation_defaults(config, keys);
  set_default(keys, "validation.split_by", validation.split_by, source.split_by);
  set_default(keys, "validation.share", validation.share, source.share);
  set_default(keys, "validation.max_examples", validation.max_examples, source.max_examples);
  set_default(keys, "validation.max_overhead", validation.max_overhead, source.max_overhead);
  resolve_empty_share(validation);
  if (saved && source.share == 0 && validation.share > 0 && !validation.enable && !is_asked_for(keys, "validation.enable")) {
    fail_usage("this run has trained on all examples, so validation.share cannot hold any out. Use a new job.dump_folder");
  }
  if (is_asked_for(keys, "validation.freq") && !is_asked_for(keys, "validation.max_overhead")) {
    validation.max_overhead = 0;  // also when the run resumes
  }
}

void resolve_optimizer(FinetuneConfig& config, const KeyTable& keys, const EarlierRuns& earlier) {
  const FinetuneDefaults& defaults = config.dependent_defaults;
  if (!keys.is_given("optimizer.lr") && config.optimizer.lr == defaults.lora_lr) {
    config.optimizer.lr = config.adapter.is_none() ? defaults.full_lr : defaults.lora_lr;
    keep_settings(keys, earlier.derived, {"optimizer.lr"});
  }
  if (!config.dataset.weight_column.empty()) {  // clipping gives all steps the same norm, whatever their weights
    set_default(keys, "training.max_norm", config.training.max_norm, earlier.saved ? earlier.saved->training.max_norm : 0.0);
  }
  if (defaults.finds_length) {
    keep_settings(keys, earlier.derived, {"lr_scheduler.decay_ratio"});
  }
  if (config.adapter.is_none() || !defaults.tunes_lora) {
    return;
  }
  if (earlier.saved && !earlier.saved->adapter.is_none()) {
    adopt_tuned_keys(config, keys, *earlier.saved);
    if (!earlier.derived.contains("optimizer.lr") && config.optimizer.is_adamw()) {  // it was given, and now is left out
      set_default(keys, "optimizer.lr", config.optimizer.lr, with_tuned_defaults(config, keys).optimizer.lr);
    }
  } else if (!earlier.saved && config.optimizer.is_adamw()) {
    adopt_tuned_keys(config, keys, with_tuned_defaults(config, keys));
  }
}

// A change to the default settings for which the help shows the resulting defaults.
struct HelpCase {
  std::int64_t hidden_size = 576;
  std::string adapter_kind = {};  // empty: the default
  std::string optimizer = {};     // empty: the default
};

// Returns each key's default in that case, as TOML. `config` is as before afterwards.
std::map<std::string, std::string> defaults_in(const HelpCase& scenario, FinetuneConfig& config, const KeyTable& keys) {
  const FinetuneConfig original = config;
  config.dependent_defaults.hidden_size = [&scenario] { return scenario.hidden_size; };
  if (!scenario.adapter_kind.empty()) {
    config.adapter.kind = scenario.adapter_kind;
  }
  if (!scenario.optimizer.empty()) {
    config.optimizer.name = scenario.optimizer;
  }
  resolve_settings(config, keys, {});
  config.adapter.kind = original.adapter.kind;
  config.optimizer.name = original.optimizer.name;
  std::map<std::string, std::string> defaults;
  for (const Key& key : keys.keys()) {
    defaults[key.full_name()] = to_toml(key.field);
  }
  config = original;
  return defaults;
}

}  // namespace

double tuned_learning_rate(const FinetuneConfig& config) {
  // A larger alpha than the default's scales the updates as a larger rate does.
  const LoraConfig& adapter = config.adapter;
  const double alpha = adapter.alpha * (adapter.rank_stabilized ? std::sqrt(static_cast<double>(adapter.rank)) : 1);
  const double stronger = std::max(1.0, std::sqrt(alpha / LoraConfig().alpha * config.optimizer.loraplus_lr_ratio));
  const double gentler = quantizes_trained_adapter(config) ? 10 : 1;
  const double rate = lora_learning_rate(config.dependent_defaults.hidden_size()) / stronger / gentler;
  const double scale = std::max(1e5, std::pow(10, 1 - std::floor(std::log10(rate))));
  return std::round(rate * scale) / scale;  // keeps at least two digits
}

void resolve_empty_share(ValidationConfig& validation) {
  if (validation.share == 0 && holds_out_examples(validation)) {
    validation.enable = false;
  }
}

void resolve_settings(FinetuneConfig& config, const KeyTable& keys, const EarlierRuns& earlier) {
  const std::optional<FinetuneConfig>& saved = earlier.saved;
  std::string& precision = config.training.mixed_precision_param;
  if (saved && precision == "auto" && !keys.is_given("training.mixed_precision_param")) {
    precision = saved->training.mixed_precision_param;  // a saved run may have bfloat16 as its default
  }
  if (saved && saved->eval.patience > 0 && config.eval.patience == 0 && config.eval.freq > 0 &&
      !is_asked_for(keys, "eval.keep_best")) {
    config.eval.keep_best = true;  // which patience has implied
  }
  if (!keys.is_given("training.merge_microbatches")) {
    config.training.merge_microbatches = !keys.is_given("training.local_batch_size") && !config.unsharded_models().generates;
  }
  if (config.training.dtype == "bfloat16" && !keys.is_given("checkpoint.async_mode")) {
    config.checkpoint.async_mode = "disabled";  // its copy of the state would take most of the memory that was saved
  }
  keep_inherited_settings(config, keys, earlier);
  resolve_data_order(config, keys, earlier.position);
  resolve_validation(config, keys, saved);
  if (earlier.parent) {  // with another split or reader, the run would hold out examples that were trained on
    inherit_keys(InChild::kForSameData, earlier.parent->dataset, keys, config.dataset);
    set_default(keys, "validation.split_by", config.validation.split_by, earlier.parent->validation.split_by);
  }
  resolve_epochs(config, keys, saved);
  resolve_find_length(config, keys, saved);
  resolve_search_limits(config, keys, saved);
  resolve_optimizer(config, keys, earlier);
  resolve_replay(config, keys, saved);
  config.resolve_recipe(keys, earlier);
  resolve_keep_best(config, keys, earlier);
  const bool selects = config.eval.keep_best || config.eval.patience > 0;
  if (saved && !selects && config.eval.metric == saved->eval.metric) {
    config.eval.metric = EvaluatorConfig().metric;  // selection is turned off, and its saved metric with it
  }
}

void resolve_narrow_base(FinetuneConfig& config, const KeyTable& keys, const EarlierRuns& earlier, const RunSpec* base) {
  constexpr double kRateFraction = 0.2;
  if (earlier.saved) {
    if (earlier.saved->adapter.is_none()) {
      keep_settings(keys, earlier.derived, {"adapter.kind", "optimizer.beta2", "dataset.small_dataset_epochs"});
    }
    return;
  }
  if (base == nullptr || !has_auto_flavor(*base) || !config.dependent_defaults.finds_length) {
    return;
  }
  PretrainConfig pretraining;
  read_saved_config(pretraining, *base);
  const auto is_about_adapter = [](const Key& key) { return key.is_given && key.section == "adapter" && key.name != "kind"; };
  const bool needs_adapter = std::ranges::any_of(keys.keys(), is_about_adapter) || config.model.quantize != "none" ||
                             !config.checkpoint.initial_load_path.empty() || config.optimizer.loraplus_lr_ratio != 1;
  if (pretraining.model.dim > kWidestNarrowModel || needs_adapter) {
    return;
  }
  if (!keys.is_given("adapter.kind")) {
    config.adapter.kind = "none";
    log_info("adapter.kind = none, because so narrow a model learns little with an adapter");
  }
  if (config.adapter.is_none() && config.optimizer.is_adamw()) {
    set_default(keys, "optimizer.beta2", config.optimizer.beta2, kTunedBeta2);
    set_default<std::int64_t>(keys, "dataset.small_dataset_epochs", config.dataset.small_dataset_epochs, 0);
  }
  config.dependent_defaults.full_lr = std::stod(fmt::format("{:.1e}", kRateFraction * pretraining.optimizer.lr));
  config.dependent_defaults.tunes_full = true;
}

void check_find_length(const FinetuneConfig& config) {
  if (!config.training.find_length) {
    return;
  }
  check_rules(RunFeatures(config));
  if (const double ratio = config.lr_scheduler.decay_ratio; ratio < 0 || ratio >= 1) {
    fail_usage("eval.find_length needs steps before the decay: add lr_scheduler.decay_ratio={}", kTunedDecayRatio);
  }
}

void describe_defaults(FinetuneConfig& config, KeyTable& keys) {
  const HelpCase usual;
  const HelpCase wide{.hidden_size = 4096};
  const auto of_usual = defaults_in(usual, config, keys);
  const auto of_wide = defaults_in(wide, config, keys);
  const auto of_full = defaults_in({.adapter_kind = "none"}, config, keys);
  const auto of_muon = defaults_in({.optimizer = "Muon"}, config, keys);
  for (const Key& declared : keys.keys()) {
    Key& key = keys.require_key(declared.section, declared.name, "");
    const std::string name = key.full_name();
    key.default_value = of_usual.at(name);
    key.default_note.clear();
    if (of_wide.at(name) != key.default_value) {
      key.default_note += fmt::format(" at hidden size {}, {} at {}", usual.hidden_size, of_wide.at(name), wide.hidden_size);
    }
    if (of_full.at(name) != key.default_value) {
      key.default_note += fmt::format(", {} with adapter.kind=none", of_full.at(name));
    }
    if (of_muon.at(name) != key.default_value) {
      key.default_note += fmt::format(", {} with Muon or SGD", of_muon.at(name));
    }
  }
}

}  // namespace rhea
