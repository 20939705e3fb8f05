// The defaults of the fine-tuning recipes that depend on other settings. docs/performance.md has the reasons for the tuned ones.
#include "rhea/config/finetune_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <map>

#include "rhea/core/json_view.h"

namespace rhea {
namespace {

double tuned_learning_rate(const FinetuneConfig& config) {
  // A larger alpha than the default's scales the updates as a larger rate does.
  const LoraConfig& adapter = config.adapter;
  const double alpha = adapter.alpha * (adapter.rank_stabilized ? std::sqrt(static_cast<double>(adapter.rank)) : 1);
  const double stronger = std::max(1.0, std::sqrt(alpha / LoraConfig().alpha * config.optimizer.loraplus_lr_ratio));
  const double rate = lora_learning_rate(config.dependent_defaults.hidden_size()) / stronger;
  const double scale = std::max(1e5, std::pow(10, 1 - std::floor(std::log10(rate))));
  return std::round(rate * scale) / scale;  // keeps at least two digits
}

FinetuneConfig with_tuned_defaults(FinetuneConfig config, const KeyTable& keys) {
  config.optimizer.beta2 = 0.95;
  config.lr_scheduler.decay_ratio = 0.5;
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
    }
  }
  if (!keys.is_given("dataset.system_prompt")) {
    config.dataset.system_prompt = source.system_prompt;
  }
  if (!keys.is_given("dataset.chat_template_kwargs")) {
    config.dataset.chat_template_kwargs = source.chat_template_kwargs;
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
  adopt_prompt_settings(config, keys, saved);
  if (saved && !keys.is_given("validation.split_by")) {
    config.validation.split_by = saved->validation.split_by;
  }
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
  } else if (!saved && config.optimizer.name == "AdamW") {
    adopt_tuned_keys(config, keys, with_tuned_defaults(config, keys));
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
