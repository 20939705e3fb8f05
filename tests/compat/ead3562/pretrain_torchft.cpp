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
  auto [precision, layout] = prepare_model(*model, config, world, build_mesh(world, config.parallelism));
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  LrSchedule schedule = build_lr_schedule(config.lr_scheduler, config.training.steps);

  Progress progress;
  const Budget budget = build_budget(config.training, *model, share.size);
  const TrainingState state{*model, *optimizer, progress, *loader, precision};
  RunContext run(folder, {config, world, layout, *tokenizer, state, budget});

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
    if (!manager->begin_step()) {  // joins the quorum, and heals if this group is behind
      progress.stopped = true;
      break;
    }
    const DataPosition position = loader->position();
    const auto batches = begin_step(run, schedule);
    if (!batches) {
      break;
    }
    const StepLosses losses = compute_gradients(*model, to_microbatches(*batches, world.device()), layout, precision);
    for (const NamedTensor& parameter : parameters) {
      manager->average_gradient(parameter.tensor);
    }
    if (!manager->should_commit()) {  // a group failed: retry the batch
      loader->seek(position);
      continue;
    }

    const at::Tensor norm = gradient_norm(*model, layout, norm_type(config.training));
    StepTotals totals = compute_global_losses(losses, norm, run.clock.seconds(), layout);  // of this group only
    totals.valid_labels = std::max<std::int64_t>(totals.valid_labels, 1);                  // other groups may have targets
    clip_gradients(*model, config.training.max_norm, totals.gradient_norm);
    const double lr = config.optimizer.lr * schedule.factor(progress.schedule_step);
    const Update update = run_optimizer_step(*optimizer, lr, precision, /*guard=*/nullptr, totals, progress);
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
