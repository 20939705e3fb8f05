// Pre-training as one of the replica groups of a torchft job, whose other groups may be Python programs.
//
//   rhea lighthouse --min_replicas 1      # or torchft_lighthouse
//   rhea run pretrain_torchft --config llama3/small dataset.path=my_texts/ fault_tolerance.replica_id=0
//
// Each group takes rows of its own, and the gradients are averaged over the groups, one parameter after the other in the order of
// their names. docs/fault_tolerance.md shows the Python program that goes with it. Where all groups are Rhea's,
// pretrain_fault_tolerant.cpp does more.

#include <rhea/config/parse.h>
#include <rhea/core/stop_signal.h>
#include <rhea/distributed/world.h>
#include <rhea/ft/config/fault_tolerant_config.h>
#include <rhea/ft/torchft/manager.h>
#include <rhea/ft/torchft/state.h>
#include <rhea/parallel/layout.h>
#include <rhea/train/build.h>
#include <rhea/train/checkpointer.h>
#include <rhea/train/gradients.h>
#include <rhea/train/memory/memory_check.h>
#include <rhea/train/mixed_precision.h>
#include <rhea/train/program.h>
#include <rhea/train/run_folder.h>
#include <rhea/train/run_length.h>
#include <rhea/train/run_log.h>
#include <rhea/train/step.h>

using namespace rhea;

namespace {

void pretrain(const FaultTolerantConfig& given) {
  install_stop_signals();
  const World world(world_options(given));
  const FaultTolerantConfig config = for_this_torchft_group(given, world.size());
  const BatchDimInfo share{.size = static_cast<int>(config.fault_tolerance.group_size),
                           .rank = static_cast<int>(config.fault_tolerance.replica_id)};
  check_memory(config, world);
  RunFolder folder(config, world);

  const auto tokenizer = build_tokenizer(config, folder.start().tokenizer);
  const Dataset dataset = build_dataset(config.dataset, *tokenizer);
  const auto loader = build_dataloader(config, dataset, *tokenizer, share);

  const auto model = build_model(config, tokenizer->vocab_size());
  MixedPrecision precision(config.training.mixed_precision_param, *model, world.device());
  const Layout layout = parallelize(*model, world, build_mesh(world, config.parallelism), parallel_options(config));
  model->materialize(world.device(), static_cast<std::uint64_t>(config.debug.seed));
  model->set_recompute_every(recompute_every(config.activation_checkpoint));
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  LrSchedule schedule = build_lr_schedule(config.lr_scheduler, config.training.steps);

  Progress progress;
  const Budget budget = build_budget(config.training, *model, share.size);
  const TrainingState state{*model, *optimizer, progress, *loader, precision};
  Checkpointer checkpointer(config, world, layout, folder, *tokenizer);
  const auto resumed_step = checkpointer.load(state);
  RunLog log(config, world, *model, *tokenizer, resumed_step);
  const TrainingClock clock(progress.seconds);

  const auto save = [&](const std::filesystem::path& file, const TorchftProgress& committed) {
    write_torchft_state(file, *model, *optimizer, config.optimizer, committed);
  };
  const auto load = [&](const std::filesystem::path& file) {
    const TorchftProgress committed = read_torchft_state(file, *model, *optimizer);
    progress.step = progress.schedule_step = committed.step;
    return committed;
  };
  auto manager = std::make_unique<TorchftManager>(torchft_options(config), StateFunctions{save, load}, progress.step);
  const std::vector<NamedTensor> parameters = parameters_by_name(*model);

  while (should_continue_training(progress, budget)) {
    plan_run_length(progress, budget, loader->steps_left(), schedule);
    if (!manager->begin_step()) {  // with whom; if they are further, this group has their state now
      progress.stopped = true;
      break;
    }
    const DataPosition position = loader->position();
    const auto batches = loader->next_step();
    if (!batches) {
      break;
    }
    const StepLosses losses = compute_gradients(*model, to_microbatches(*batches, world.device()), layout, precision);
    for (const NamedTensor& parameter : parameters) {
      manager->average_gradient(parameter.tensor);
    }
    if (!manager->should_commit()) {  // a group was lost: the same rows again
      loader->seek(position);
      continue;
    }

    const at::Tensor norm = gradient_norm(*model, layout, norm_type(config.training));
    StepTotals totals = agree_on_step(losses, norm, clock.seconds(), layout);  // the loss is that of this group's rows
    totals.valid_labels = std::max<std::int64_t>(totals.valid_labels, 1);      // the others may have learned something
    clip_gradients(*model, config.training.max_norm, totals.gradient_norm);
    const double lr = config.optimizer.lr * schedule.factor(progress.schedule_step);
    const Update update = run_optimizer_step(*optimizer, lr, precision, /*guard=*/nullptr, totals, progress);
    advance(progress, totals, update, *model, config.training.seq_len);
    log.count_step(progress, budget, losses, loader->waited_seconds());
    if (log.is_due(progress, budget)) {
      progress.loss = totals.loss;
      log.log(progress, totals, lr);
    }
    checkpointer.save_if_due(state);
  }
  manager.reset();  // before what takes long: the others do not wait
  log.finish(progress, budget, checkpointer.finish(state, /*run_is_complete=*/!progress.stopped));
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    FaultTolerantConfig config;
    if (parse_config(config, {"pretrain_torchft", "pre-train in groups of which some are Python programs with torchft"}, argc,
                     argv)) {
      check(config);
      pretrain(config);
    }
  });
}
