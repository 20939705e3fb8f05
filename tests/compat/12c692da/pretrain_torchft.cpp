// Pre-trains as one replica group of a torchft job, whose other groups may be Python programs (docs/fault_tolerance.md).
//
//   rhea lighthouse --min_replicas 1      # or torchft_lighthouse
//   rhea run pretrain_torchft --config llama3/small dataset.path=my_texts/ fault_tolerance.replica_id=0
//
// Each group reads its own batches. Gradients are averaged one parameter at a time, in the order of their names.

#include <rhea/ft/config/fault_tolerant_config.h>
#include <rhea/ft/torchft/manager.h>
#include <rhea/ft/torchft/state.h>
#include <rhea/recipe.h>

using namespace rhea;

namespace {

void pretrain(const FaultTolerantConfig& given) {
  const World world = build_world(given);
  const FaultTolerantConfig config = for_this_torchft_group(given, world.size());
  const PretrainPlan plan(config, world);
  const BatchDimInfo slice{.size = static_cast<int>(config.fault_tolerance.group_size),
                           .rank = static_cast<int>(config.fault_tolerance.replica_id)};
  const DataLoaders loaders(plan, slice, slice);
  TrainableModel model = build_model(plan);
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);  // restores them when the run resumes

  auto manager = std::make_unique<TorchftManager>(torchft_options(config), torchft_state_functions(run), run.progress().step);
  manager->compare_with_peers(run);
  const std::vector<NamedTensor> parameters = parameters_by_name(*model);

  while (should_continue_training(run)) {
    if (!manager->begin_step()) {  // joins the quorum, and heals if this group is behind
      run.progress().stopped = true;
      break;
    }
    const DataPosition position = loaders.training().position();
    const auto microbatches = begin_step(run);
    if (microbatches.empty()) {
      break;
    }
    const StepLosses losses = compute_gradients(run, microbatches, cross_entropy);
    for (const NamedTensor& parameter : parameters) {
      manager->average_gradient(parameter.tensor);
    }
    if (!manager->should_commit()) {  // a group failed: retry the batch
      loaders.training().seek(position);
      continue;
    }

    StepTotals totals = compute_global_losses(run, losses);                // of this group only
    totals.valid_labels = std::max<std::int64_t>(totals.valid_labels, 1);  // other groups may have targets
    clip_gradients(*model, config.training.max_norm, totals.gradient_norm);
    const double lr = run.learning_rate();
    const Update update = run_optimizer_step(run, lr, totals);
    end_step(run, losses, totals, update, lr);
  }
  manager.reset();  // leave the quorum first, so that the other groups do not wait
  end_run(run);
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    FaultTolerantConfig config;
    if (parse_config(config, {"pretrain_torchft", "pre-train as a replica group of a torchft job"}, argc, argv)) {
      check(config);
      pretrain(config);
    }
  });
}
