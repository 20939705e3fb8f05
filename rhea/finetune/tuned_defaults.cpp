#include "rhea/finetune/tuned_defaults.h"

#include "rhea/pretrained/pretrained.h"

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

FinetuneConfig with_lora_defaults(FinetuneConfig config, bool needs_rate) {
  config.optimizer.beta2 = 0.95;
  config.lr_scheduler.decay_ratio = 0.5;
  config.dataset.small_dataset_epochs = 0;
  if (needs_rate) {
    // A larger alpha than the default's scales the updates as a larger rate does.
    const LoraConfig &adapter = config.adapter, usual;
    const double alpha = adapter.alpha * (adapter.rank_stabilized ? std::sqrt(static_cast<double>(adapter.rank)) : 1);
    const double stronger = std::max(1.0, std::sqrt(alpha / usual.alpha * config.optimizer.loraplus_lr_ratio));
    const std::int64_t hidden_size = std::visit([](const auto& args) { return args.dim; }, read_model_args(config.model.path));
    const double rate = lora_learning_rate(hidden_size) / stronger,
                 scale = std::max(1e5, std::pow(10, 1 - std::floor(std::log10(rate))));
    config.optimizer.lr = std::round(rate * scale) / scale;  // keeps at least two digits
  }
  return config;
}

}  // namespace

// Measured at 576 and 960. Beyond them it falls as 1 / width, to the customary 2e-4 for the largest models.
double lora_learning_rate(std::int64_t hidden_size) {
  return std::clamp(1.152 / static_cast<double>(hidden_size), 2e-4, 2e-3);
}

void apply_tuned_defaults(FinetuneConfig& config, KeyTable& keys) {
  const auto is_open = [&keys](const char* section, const char* name) { return !keys.require_key(section, name, "").is_given; };
  std::optional<FinetuneConfig> source = resumed_config(config.job.dump_folder);
  if (!source && config.adapter.kind != "none" && config.optimizer.name == "AdamW") {
    source = with_lora_defaults(config, is_open("optimizer", "lr"));
  }
  if (source && source->adapter.kind != "none" && config.adapter.kind != "none") {
    const auto adopt = [&](const char* section, const char* name, auto& field, auto value) {
      field = is_open(section, name) ? value : field;
    };
    adopt("optimizer", "lr", config.optimizer.lr, source->optimizer.lr);
    adopt("optimizer", "beta2", config.optimizer.beta2, source->optimizer.beta2);
    adopt("lr_scheduler", "decay_ratio", config.lr_scheduler.decay_ratio, source->lr_scheduler.decay_ratio);
    adopt("dataset", "small_dataset_epochs", config.dataset.small_dataset_epochs, source->dataset.small_dataset_epochs);
  }
}

bool parse_finetune_config(FinetuneConfig& config, const Program& program, int argc, char** argv) {
  KeyTable keys = key_table_of(config);
  if (!parse_arguments(keys, program, std::vector<std::string>(argv + std::min(argc, 1), argv + argc))) {
    return false;
  }
  check(config);
  apply_tuned_defaults(config, keys);
  note_invocation(keys, argc > 0 ? argv[0] : program.name);
  return true;
}

}  // namespace rhea
