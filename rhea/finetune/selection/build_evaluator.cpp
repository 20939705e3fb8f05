#include "rhea/finetune/selection/build_evaluator.h"

#include "rhea/config/finetune_config.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/distributed/world.h"
#include "rhea/finetune/selection/evaluator.h"
#include "rhea/finetune/starting_model.h"
#include "rhea/parallel/frozen_weights.h"
#include "rhea/pretrained/pretrained.h"
#include "rhea/train/memory/memory_check.h"
#include "rhea/train/run/bookkeeping.h"

#include <algorithm>

namespace rhea {
namespace {

// A sharded run was planned without the unsharded model and its base, which each rank holds for the comparison.
bool fits_unsharded(const FinetuneConfig& config, const RunContext& run) {
  const Model& model = run.state.model;
  const bool is_full = config.adapter.kind == "none";
  const bool has_shards = is_full ? run.layout.is_sharded() : std::ranges::any_of(model.parameters(), is_frozen_shard);
  if (!has_shards || !config.training.check_memory) {
    return true;
  }
  const auto parameters = static_cast<double>(model.num_parameters());
  double state_to_come = 0;  // gradients and optimizer moments, at most
  for (const Parameter& parameter : model.parameters()) {
    state_to_come += parameter.is_trained() ? 3.0 * static_cast<double>(parameter.kept().nbytes()) : 0;
  }
  const double copies = (is_full ? 2 : 1) * parameters * static_cast<double>(at::elementSize(model.compute_dtype()));
  state_to_come = all_reduce(run.world.group(), state_to_come, ReduceOp::kMax);  // all ranks must decide alike
  return state_to_come + copies <= free_bytes_per_rank(run.world);
}

}  // namespace

std::shared_ptr<Evaluator> build_evaluator(const FinetuneConfig& config, const Pretrained& base, RunContext& run,
                                           ExtraScores extra) {
  if (!config.eval.enable || run.validation == nullptr) {
    return nullptr;
  }
  if (!fits_unsharded(config, run)) {
    if (config.eval.freq > 0) {
      fail_usage(
          "eval.freq: evaluation needs the unsharded model on each rank, which does not fit in memory. Use validation.freq");
    }
    log_warning("the run will not be evaluated, because the unsharded model does not fit in memory. Use rhea eval afterwards");
    return nullptr;
  }
  const DataLoaderOptions& options = run.validation->options();
  Task task = corpus_task(run.validation->corpora(), options, run.tokenizer, config.eval, base.end_tokens);
  task.keeps_prompts = extra.add_rewards != nullptr;  // as in rollouts
  check_generation_settings(task, config.eval);
  if (options.effective_split() == Split::kHeldOut) {
    task.dataset += " (held out)";
  }
  auto evaluator = std::make_shared<Evaluator>(config.eval, std::move(task), run, std::move(extra));
  if (options.pairs && config.eval.freq > 0) {
    evaluator->score_reference(*load_starting_model(base, run.state.model));
  }
  evaluator->evaluate_if_due();  // the run may have been killed between a checkpoint and its evaluation
  return evaluator;
}

}  // namespace rhea
