// The defaults of the fine-tuning recipes that depend on other settings. docs/performance.md has the reasons for the tuned ones.
#include "rhea/config/finetune_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <map>

#include "rhea/core/error.h"
#include "rhea/core/json_view.h"

namespace rhea {
namespace {

constexpr double kTunedDecayRatio = 0.5;

// Such a run only has to adapt to the rounding. The full rate would undo what the decay of the first run has gained.
bool quantizes_trained_adapter(const FinetuneConfig& config) {
  const std::filesystem::path start = config.model.path;
  const bool has_adapter = std::filesystem::exists(start / "adapter") || std::filesystem::exists(start / "adapter_config.json");
  return config.model.qat != "none" && has_adapter;
}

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

FinetuneConfig with_tuned_defaults(FinetuneConfig config, const KeyTable& keys) {
  config.optimizer.beta2 = 0.95;
  config.lr_scheduler.decay_ratio = kTunedDecayRatio;
  config.dataset.small_dataset_epochs = 0;
  if (!keys.is_given("optimizer.lr") && config.dependent_defaults.hidden_size) {
    config.optimizer.lr = tuned_learning_rate(config);
  }
  return config;
}

void adopt_tuned_keys(FinetuneConfig& config, const KeyTable& keys, const FinetuneConfig& source) {
  if (!keys.is_given("optimizer.lr")) {
    config.optimizer.lr = source.optimizer.lr;
  }
  if (!keys.is_given("optimizer.beta2")) {
    config.optimizer.beta2 = source.optimizer.beta2;
  }
  if (!keys.is_given("lr_scheduler.decay_ratio")) {
    config.lr_scheduler.decay_ratio = source.lr_scheduler.decay_ratio;
  }
  if (!keys.is_given("dataset.small_dataset_epochs")) {
    config.dataset.small_dataset_epochs = source.dataset.small_dataset_epochs;
  }
}

// Tells whether a full fine-tune began at LoRA's default rate, as those of earlier releases did.
bool began_at_lora_rate(const std::optional<FinetuneConfig>& saved) {
  return saved && saved->adapter.kind == "none" && saved->optimizer.lr == FinetuneDefaults().lora_lr;
}

// A run's config.toml gives every key, whether the user has chosen it or not.
bool is_asked_for(const KeyTable& keys, std::string_view name) {
  return std::ranges::any_of(keys.keys(), [name](const Key& key) {
    return key.is_given && key.full_name() == name && key.origin.find("config.toml:") == std::string::npos;
  });
}

// A run on prompts generates its own responses, so it prompts the fine-tune that it starts from as that was trained.
void adopt_prompt_settings(FinetuneConfig& config, const KeyTable& keys, const std::optional<FinetuneConfig>& saved) {
  if (config.dataset.format != "prompt") {
    return;
  }
  DatasetConfig source = saved ? saved->dataset : config.dataset;
  for (const char* result : {"model", "adapter", "."}) {
    const std::filesystem::path record = std::filesystem::path(config.model.path) / result / "rhea.json";
    if (!saved && !config.model.path.empty() && std::filesystem::exists(record)) {
      const JsonFile file(record);
      source.system_prompt = file.top().string("system_prompt", "");
      source.chat_template_kwargs = file.top().string("chat_template_kwargs", "");
      source.tools = file.top().string("tools", "");
    }
  }
  if (!keys.is_given("dataset.system_prompt")) {
    config.dataset.system_prompt = source.system_prompt;
  }
  if (!keys.is_given("dataset.tools")) {
    config.dataset.tools = source.tools;
  }
  if (!keys.is_given("dataset.chat_template_kwargs")) {
    config.dataset.chat_template_kwargs = source.chat_template_kwargs;
  }
}

// Returns a setting that fixes the schedule, selects the weights, or leaves nothing to decide by; empty if there is none.
std::string_view obstacle_to_finding_length(const FinetuneConfig& config) {
  const std::initializer_list<std::pair<std::string_view, bool>> settings = {
      {"dataset.epochs", config.dataset.epochs >= 0}, {"lr_scheduler.total_steps", config.lr_scheduler.total_steps > 0},
      {"eval.keep_best", config.eval.keep_best},      {"eval.patience", config.eval.patience > 0},
      {"eval.enable=false", !config.eval.enable},     {"validation.enable=false", !config.validation.enable}};
  const auto* found = std::ranges::find_if(settings, [](const auto& setting) { return setting.second; });
  return found == settings.end() ? "" : found->first;
}

bool finds_length_by_default(const FinetuneConfig& config, const KeyTable& keys) {
  constexpr std::array kLengthKeys = {"dataset.small_dataset_epochs", "training.steps", "lr_scheduler.decay_ratio"};
  const TrainingConfig& training = config.training;
  const bool has_budget =
      training.max_tokens > 0 || training.max_seconds > 0 || training.max_flops > 0 || training.target_loss > 0;
  const bool has_length = std::ranges::any_of(kLengthKeys, [&keys](const char* name) { return keys.is_given(name); });
  const bool is_tuned = config.adapter.kind != "none" && config.optimizer.is_adamw();
  return config.dependent_defaults.finds_length && is_tuned && !has_budget && !has_length &&
         obstacle_to_finding_length(config).empty();
}

// Only explicit epochs end the search of a run that resumes: it may have passed the epochs that -1 means without it.
void resolve_find_length(FinetuneConfig& config, const KeyTable& keys, const std::optional<FinetuneConfig>& saved) {
  bool& finds_length = config.training.find_length;
  if (!keys.is_given("eval.find_length")) {
    finds_length = saved ? saved->training.find_length : finds_length_by_default(config, keys);
  }
  if (config.dataset.epochs >= 0 && !is_asked_for(keys, "eval.find_length")) {
    finds_length = false;
  }
  const std::string_view change = finds_length ? obstacle_to_finding_length(config) : "eval.find_length=false";
  if (saved && saved->training.find_length && config.dataset.epochs < 0 && !change.empty()) {
    fail_usage("the run in {} finds its own length, which {} would end. To continue it so, also give dataset.epochs",
               config.job.dump_folder, change);
  }
  if (finds_length && !saved && !keys.is_given("lr_scheduler.decay_ratio")) {
    config.lr_scheduler.decay_ratio = kTunedDecayRatio;
  }
}

ValidationConfig with_new_validation_defaults(const FinetuneConfig& config, const KeyTable& keys) {
  ValidationConfig validation = config.validation;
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
  if (!keys.is_given("validation.split_by")) {
    validation.split_by = source.split_by;
  }
  if (!keys.is_given("validation.share")) {
    validation.share = source.share;
  }
  if (!keys.is_given("validation.max_examples")) {
    validation.max_examples = source.max_examples;
  }
  if (!keys.is_given("validation.max_overhead")) {
    validation.max_overhead = source.max_overhead;
  }
  if (is_asked_for(keys, "validation.freq") && !is_asked_for(keys, "validation.max_overhead")) {
    validation.max_overhead = 0;  // also when the run resumes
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
  resolve_defaults(config, keys, std::nullopt);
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

// Measured at 576 and 960. Beyond them it falls as 1 / width, to the customary 2e-4 for the largest models.
double lora_learning_rate(std::int64_t hidden_size) {
  return std::clamp(1.152 / static_cast<double>(hidden_size), 2e-4, 2e-3);
}

void resolve_defaults(FinetuneConfig& config, const KeyTable& keys, const std::optional<FinetuneConfig>& saved) {
  const FinetuneDefaults& defaults = config.dependent_defaults;
  std::string& precision = config.training.mixed_precision_param;
  if (saved && precision == "auto" && !keys.is_given("training.mixed_precision_param")) {
    precision = saved->training.mixed_precision_param;  // earlier releases defaulted to bfloat16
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
  adopt_prompt_settings(config, keys, saved);
  resolve_validation(config, keys, saved);
  resolve_find_length(config, keys, saved);
  const bool selects = config.eval.keep_best || config.eval.patience > 0;
  if (saved && !selects && config.eval.metric == saved->eval.metric) {
    config.eval.metric = EvaluatorConfig().metric;  // selection is turned off, and its saved metric with it
  }
  if (config.adapter.kind == "none") {
    const bool has_default_rate = !keys.is_given("optimizer.lr") && config.optimizer.lr == defaults.lora_lr;
    if (has_default_rate && !began_at_lora_rate(saved)) {
      config.optimizer.lr = defaults.full_lr;
    }
    return;
  }
  if (!defaults.tunes_lora) {
    return;
  }
  if (saved && saved->adapter.kind != "none") {
    adopt_tuned_keys(config, keys, *saved);
  } else if (!saved && config.optimizer.is_adamw()) {
    adopt_tuned_keys(config, keys, with_tuned_defaults(config, keys));
  }
}

void check_find_length(const FinetuneConfig& config) {
  if (!config.training.find_length) {
    return;
  }
  if (config.dataset.format == "prompt" || config.dataset.format.starts_with("preference") || !config.teacher().empty()) {
    fail_usage("eval.find_length reads the held-out loss, which only finetune trains on. Leave it out, and use eval.patience");
  }
  if (const std::string_view obstacle = obstacle_to_finding_length(config); !obstacle.empty()) {
    fail_usage("eval.find_length cannot be used with {}: leave out one of them", obstacle);
  }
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
