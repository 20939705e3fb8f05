#include "rhea/finetune/tuned_defaults.h"

#include "rhea/finetune/plan/sequence_length.h"
#include "rhea/pretrained/pretrained.h"

#include <algorithm>

namespace rhea {

void resolve_model_defaults(FinetuneConfig& config, KeyTable& keys) {
  config.dependent_defaults.hidden_size = [path = config.model.path] {
    return std::visit([](const auto& args) { return args.dim; }, read_model_args(path));
  };
  config.dependent_defaults.has_adapter = [path = config.model.path] {
    return std::filesystem::exists(path) && !open_pretrained(path).adapter.empty();
  };
  resolve_defaults(config, keys, resumed_config(config.job.dump_folder));
}

bool parse_finetune_config(FinetuneConfig& config, const Program& program, int argc, char** argv) {
  config.dependent_defaults.tunes_lora = true;
  return parse_config_for_data(config, program, argc, argv);
}

bool parse_config_for_data(FinetuneConfig& config, const Program& program, int argc, char** argv) {
  KeyTable keys = key_table_of(config);
  if (!parse_arguments(keys, program, std::vector<std::string>(argv + std::min(argc, 1), argv + argc))) {
    return false;
  }
  check(config);
  resolve_model_defaults(config, keys);
  fit_sequence_length(config, keys);
  note_invocation(keys, argc > 0 ? argv[0] : program.name);
  return true;
}

}  // namespace rhea
