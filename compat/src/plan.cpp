// What recipes called themselves before a plan did it for them.
#include "rhea/config/recipe_name.h"
#include "rhea/config/recipes/dpo_config.h"
#include "rhea/config/rules/rules.h"
#include "rhea/finetune/base_model.h"
#include "rhea/finetune/distill/teacher.h"
#include "rhea/finetune/plan/folder_rules.h"
#include "rhea/finetune/tuned_defaults.h"
#include "rhea/ft/config/fault_tolerant_config.h"
#include "rhea/pretrained/provenance.h"
#include "rhea/train/checkpointer.h"

namespace rhea {

void apply_tuned_defaults(FinetuneConfig& config, KeyTable& keys) {
  config.dependent_defaults.tunes_lora = true;
  resolve_model_defaults(config, keys);
}

bool configures_diloco(const std::filesystem::path& config) {
  return declared_recipe(config) == "pretrain_diloco" || config_sets(config, "fault_tolerance.sync_steps");
}

bool configures_replica_groups(const std::filesystem::path& config) {
  const std::string recipe = declared_recipe(config);
  return recipe == "pretrain_fault_tolerant" || recipe == "pretrain_diloco" || recipe == "pretrain_torchft" ||
         config_sets(config, "fault_tolerance");
}

RunFolder::RunFolder(const FinetuneConfig& config, const World& world)
    : RunFolder(config, world, same_adapter_rule(config), result_rules(config)) {}

void check_dropout_layout(const FinetuneConfig& config) {
  FinetuneConfig only_these;
  only_these.adapter.dropout = config.adapter.dropout;
  only_these.parallelism = config.parallelism;
  check_rules(RunFeatures(only_these));
}

Pretrained open_teacher(const DistillConfig& config, const Tokenizer& tokenizer) {
  return open_teacher(config, tokenizer, /*needs_weights=*/true);
}

void pin_teacher(const Pretrained& teacher, const RunFolder& folder, Checkpointer& checkpointer) {
  checkpointer.add_file(kTeacherFingerprintName,
                        checked_fingerprint(teacher, folder, weights_fingerprint(teacher, /*with_adapter=*/true)));
}

Provenance plan_finetune(const FinetuneConfig& config, const RunFolder& folder, Pretrained& base, const Dataset& dataset,
                         const Tokenizer& tokenizer) {
  return plan_finetune(config, folder, base, dataset, tokenizer, weights_fingerprint(base, /*with_adapter=*/true));
}

bool parse_config(DpoConfig& config, const Program& program, int argc, char** argv) {
  config.dependent_defaults.fits_sequence_length = false;
  return parse_config<DpoConfig>(config, program, argc, argv);
}

}  // namespace rhea
