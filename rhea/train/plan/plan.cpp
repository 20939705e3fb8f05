#include "rhea/train/plan/plan.h"

#include "rhea/checkpoint/index.h"
#include "rhea/config/rules/rules.h"
#include "rhea/core/error.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/unfinished_status.h"
#include "rhea/models/decoder.h"
#include "rhea/ops/random/generator.h"
#include "rhea/train/build.h"
#include "rhea/train/memory/memory_check.h"
#include "rhea/train/plan/dry_run.h"
#include "rhea/train/run/data_stages.h"
#include "rhea/train/training_state.h"

#include <algorithm>

namespace rhea {
namespace {

// Returns nothing if the data starts afresh, or the user has asked for another split.
std::string continued_stream(const TrainingPlan& plan) {
  const StartingPoint& start = plan.folder().start();
  const bool has_new_split = std::ranges::any_of(start.changes, [](const ChangedSetting& change) {
    return change.name == "validation.share" || change.name == "validation.max_examples";
  });
  if (!is_pretraining(plan.config()) || start.checkpoints.empty() || has_new_split ||
      std::ranges::count(start.exclude, "data") > 0) {
    return {};
  }
  return plan.folder().saved_position().stream;
}

// Tells whether tensor parallelism would split the columns of a matrix within a block.
bool cuts_blocks(const Model& shapes, std::int64_t degree, std::int64_t block) {
  return degree > 1 && std::ranges::any_of(shapes.linears(), [&](const Linear& linear) {
           return linear.split == TensorSplit::kRowwise && linear.weight->shape[1] % (degree * block) != 0;
         });
}

void check_expert_bias_rate(const OptimizerConfig& optimizer, const Model& shapes) {
  const auto* decoder = dynamic_cast<const Decoder*>(&shapes);
  const bool has_effect = decoder != nullptr && decoder->args().moe.balances_by_bias;
  if (!has_effect && optimizer.expert_bias_rate != OptimizerConfig().expert_bias_rate) {
    fail_usage("optimizer.expert_bias_rate has no effect: it applies only in pre-training, to routers that have a bias");
  }
}

}  // namespace

World build_world(const TrainConfig& config) {
  install_stop_signals();
  set_exits_as_unfinished(config.job.fail_if_unfinished);
  return World(world_options(config));
}

TrainingPlan::TrainingPlan(const TrainConfig& config, const World& world, const DryRun* dry_run)
    : config_(&config),
      world_(&world),
      features_(config),
      mesh_(build_mesh(world, dry_run != nullptr ? ParallelismConfig() : config.parallelism)),
      batch_dim_(batch_dim_info(mesh_)) {
  if (dry_run != nullptr) {
    batch_dim_.size = data_parallel_degrees(config.parallelism, dry_run->ranks).size();
  } else {
    install_stop_signals();
    ops::seed_generators(world.device(), config.debug.seed);
  }
}

ValueOrigin TrainingPlan::origin(const std::string& key) const {
  const ValueOrigins& origins = config_->job.origins;
  return origins.contains(key) ? origins.at(key) : ValueOrigin::kDefault;
}

void TrainingPlan::check_model(const Model& shapes) {
  constexpr std::int64_t kQuantizedBlock = 32;
  const ModelParallelDegrees degrees = model_parallel_degrees(config_->parallelism);
  check_parallelism(shapes, degrees, parallel_options(*config_).pipeline);
  check_expert_bias_rate(config_->optimizer, shapes);
  features_.set(RunFeature::kAuxiliaryLoss, shapes.shape().has_auxiliary_loss);
  features_.set(RunFeature::kCutMomentBlocks,
                !has(RunFeature::kAdapter) && cuts_blocks(shapes, degrees.tensor, ops::kMomentBlock));
  features_.set(RunFeature::kCutQuantizedBlocks, cuts_blocks(shapes, degrees.tensor, kQuantizedBlock));
  check_rules(features_);
}

PretrainPlan::PretrainPlan(const PretrainConfig& config, const World& world, const DryRun* dry_run)
    : TrainingPlan(config, world, dry_run) {
  check_model(*build_model(config, /*tokenizer_vocab_size=*/0));
  if (dry_run == nullptr) {
    check_memory(config, world);
  }
  folder_ = std::make_unique<RunFolder>(config, world, dry_run != nullptr ? dry_run->access : RunFolder::Access::kWrite);
  if (dry_run == nullptr || dry_run->reads_data) {
    tokenizer_ = build_tokenizer(config, folder_->start().tokenizer);
    dataset_ = build_dataset(config.dataset, *tokenizer_);
  }
}

DataLoaders::DataLoaders(const TrainingPlan& plan, const BatchDimInfo& training, const BatchDimInfo& validation)
    : training_(build_dataloader(plan.config(), plan.dataset(), plan.tokenizer(), training, continued_stream(plan))),
      validation_(build_validation_loader(plan.config(), plan.dataset(), plan.tokenizer(), validation, continued_stream(plan))) {}

DataLoaders build_loaders(const TrainingPlan& plan) {
  return {plan, plan.batch_dim(), plan.batch_dim()};
}

TrainableModel build_model(const PretrainPlan& plan) {
  auto model = build_model(plan.config(), plan.tokenizer().vocab_size());
  PreparedModel prepared = prepare_model(*model, plan.config(), plan.world(), plan.mesh());
  return {std::move(model), std::move(prepared)};
}

TrainableModel build_model(const PretrainPlan& plan, const ParallelGroups& groups) {
  auto model = build_model(plan.config(), plan.tokenizer().vocab_size());
  PreparedModel prepared = prepare_model(*model, plan.config(), plan.world().device(), groups);
  return {std::move(model), std::move(prepared)};
}

void check_resume(const TrainingPlan& plan, const DataLoaders& loaders) {
  const StartingPoint& start = plan.folder().start();
  if (start.checkpoints.empty() || start.model_only) {
    return;
  }
  plan.folder().seek(loaders.training());
  if (!plan.has(RunFeature::kStreaming)) {
    plan.folder().identity().set_data(loaders.training(), loaders.validation());
  }
  plan.folder().require_work(progress_of(plan.folder().index_of(start.checkpoints.front())->values_json), loaders.training());
}

}  // namespace rhea
