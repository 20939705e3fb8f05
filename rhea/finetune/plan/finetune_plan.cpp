#include "rhea/finetune/plan/finetune_plan.h"

#include "rhea/config/recipes/grpo_config.h"
#include "rhea/config/rules/rules.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/storage.h"
#include "rhea/finetune/base_model.h"
#include "rhea/finetune/distill/teacher.h"
#include "rhea/finetune/grpo/reward_sum.h"
#include "rhea/finetune/pictures/picture_plan.h"
#include "rhea/finetune/plan/folder_rules.h"
#include "rhea/finetune/replay/replay_plan.h"
#include "rhea/train/checks/same_job.h"
#include "rhea/train/plan/dry_run.h"
#include "rhea/train/run/first_rank.h"

#include <algorithm>
#include <utility>

namespace rhea {
namespace {

// Each machine hashes its own copy once.
std::string agreed_hash(const char* role, const Pretrained& source, const World& world) {
  const bool hashes = world.rank() == 0 || world.local_rank() == 0;
  const std::string hash = hashes ? weights_fingerprint(source, /*with_adapter=*/true) : "";
  require_same_on_all_ranks(world, hashes ? fmt::format("{} = hash {}\n", role, hash) : "");
  return on_first_rank(world, [&hash] { return std::string(hash); });
}

}  // namespace

FinetunePlan::FinetunePlan(const FinetuneConfig& config, const World& world, const DryRun* dry_run)
    : TrainingPlan(config, world, dry_run) {
  if (config.is_indexed()) {
    fail_usage("FinetunePlan: with an IndexedFinetuneConfig, pass the number of examples and their hash too");
  }
  const RunFolder::Access access = dry_run != nullptr ? dry_run->access : RunFolder::Access::kWrite;
  folder_ = open_finetune_folder(config, world, access);
  if (const GrpoSection* grpo = config.rollouts()) {
    folder_->identity().set(RunIdentity::Part::kReward, hash_of_scripts(*grpo));
  }
  base_ = open_base_model(config, *folder_);
  const auto shapes = build_model(base_, config.training.seq_len);
  check_model(*shapes);
  if (dry_run == nullptr || dry_run->reads_data || !config.teacher().empty()) {
    tokenizer_ = build_tokenizer(config.tokenizer, base_.tokenizer);
  }
  if (!config.teacher().empty()) {
    plan_teacher(/*needs_weights=*/dry_run == nullptr || folder_->start().resumes);
  }
  if (dry_run == nullptr || dry_run->reads_data) {
    plan_examples(*shapes);
    if (has(RunFeature::kPictures)) {
      prepare_pictures(*this, /*encodes=*/dry_run == nullptr);
    }
  }
}

FinetunePlan::FinetunePlan(const IndexedFinetuneConfig& config, const World& world, std::int64_t examples,
                           std::uint64_t content_hash)
    : TrainingPlan(config, world, /*dry_run=*/nullptr) {
  check_plan(config);
  folder_ = open_finetune_folder(config, world, RunFolder::Access::kWrite);
  base_ = open_base_model(config, *folder_);
  check_model(*build_model(base_, config.training.seq_len));
  tokenizer_ = build_tokenizer(config.tokenizer, base_.tokenizer);
  plan_indices(examples, content_hash);
  provenance_ = plan_finetune_without_text(config, *folder_, base_, agreed_hash("base model", base_, world));
  checkpoint_files_[kProvenanceName] = provenance_json(provenance_);
}

void FinetunePlan::plan_teacher(bool needs_weights) {
  teacher_ = open_teacher(config(), *tokenizer_, needs_weights);
  if (needs_weights) {
    const std::string fingerprint = agreed_hash("teacher", teacher_, world());
    if (folder_->start().resumes) {
      require_same_teacher(teacher_.name, folder_->start().checkpoints.front(), fingerprint);
    }
    checkpoint_files_[kTeacherFingerprintName] = fingerprint;
    folder_->identity().add_input("the teacher's weights", xxh64(fingerprint));
  }
}

void FinetunePlan::plan_examples(const Model& shapes) {
  check_picture_settings(config());
  dataset_ = build_dataset(config().dataset, *tokenizer_);
  const std::filesystem::path tokenizer_of_data = base_.tokenizer;
  const bool needs_hash = folder_->access() == RunFolder::Access::kWrite || !folder_->start().checkpoints.empty();
  provenance_ = plan_finetune(config(), *folder_, base_, dataset_, *tokenizer_,
                              needs_hash ? agreed_hash("base model", base_, world()) : "");
  if (base_.tokenizer != tokenizer_of_data) {  // keep_response_tokens() has edited it
    data_tokenizer_ = std::exchange(tokenizer_, load_tokenizer(base_.tokenizer));
  }
  checkpoint_files_[kProvenanceName] = provenance_json(provenance_);
  if (const std::optional<TableSpec>& table = folder_->spec().data.table) {
    checkpoint_files_[kTableSchemaName] = table_spec_json(*table);
  }
  require_embeddings(dataset_, *tokenizer_, shapes);
  const bool knows_tokens = base_.weights != nullptr && base_.adapter.empty();
  features_.set(RunFeature::kFrozenEmbeddings, has(RunFeature::kAdapter) && knows_tokens && provenance_.trained_tokens.empty());
  check_rules(features_);
  replay_ = plan_replay(*this);
}

FinetuneParts finetune_parts(RunContext& run) {
  return {run.world, run.layout, run.tokenizer, run.state, run.validation, run.checkpointer, run.log};
}

HeldOutEvaluator build_evaluator(const FinetunePlan& plan, TrainingRun& run, RecipeMetric metric) {
  HeldOutEvaluator evaluator(plan.config(), plan.base(), finetune_parts(run), std::move(metric));
  evaluator.follow_objective(run.context().objective);
  if (plan.config().unsharded_models().generates) {
    run.context().validation = nullptr;  // prompts have no loss, so the evaluator validates by its metric
  }
  evaluator.resume();
  run.progress().stopped_early = evaluator.is_out_of_patience();
  return evaluator;
}

void evaluate_if_due(TrainingRun& run, HeldOutEvaluator& evaluator) {
  evaluator.evaluate_if_due();
  run.progress().stopped_early = evaluator.is_out_of_patience();
}

}  // namespace rhea
