#include "rhea/finetune/tuned_defaults.h"

#include "rhea/finetune/plan/resolve_run.h"

#include <utility>

namespace rhea {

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
  provide_model_facts(config);
  resolve_run(keys);
  note_invocation(keys, argc > 0 ? argv[0] : program.name);
  return true;
}

}  // namespace rhea
