#include "rhea/finetune/tuned_defaults.h"

#include "rhea/data/table/table_dataset.h"
#include "rhea/finetune/plan/sequence_length.h"
#include "rhea/pretrained/description.h"
#include "rhea/pretrained/pretrained.h"

#include <algorithm>

namespace rhea {
namespace {

// A model goes on in the layout that it has learned, and a student in that of its teacher.
void inherit_table_schema(FinetuneConfig& config) {
  std::string& schema = config.dataset.earlier_table_schema;
  for (const std::string& model : {config.teacher(), config.model.path}) {
    if (is_table(config.dataset) && schema.empty() && std::filesystem::exists(model)) {
      schema = describe_model(open_pretrained(model)).dataset.table_schema;
    }
  }
}

}  // namespace

void resolve_model_defaults(FinetuneConfig& config, KeyTable& keys) {
  config.dependent_defaults.hidden_size = [path = config.model.path] {
    return std::visit([](const auto& args) { return args.dim; }, read_model_args(path));
  };
  config.dependent_defaults.has_adapter = [path = config.model.path] {
    return std::filesystem::exists(path) && !open_pretrained(path).adapter.empty();
  };
  resolve_defaults(config, keys, resumed_config(config.job.dump_folder));
  inherit_table_schema(config);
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
