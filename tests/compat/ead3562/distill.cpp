// Knowledge distillation: trains a student to predict a teacher's next-token distributions on chats, prompts or text.
//
//   rhea distill model.path=HuggingFaceTB/SmolLM2-135M-Instruct distill.teacher=HuggingFaceTB/SmolLM2-360M-Instruct
//       dataset.path=chats.jsonl
//
// The loop is that of finetune.cpp, with the KL divergence in place of cross entropy.

#include <rhea/finetune/distill/teacher.h>
#include <rhea/recipe.h>

using namespace rhea;

namespace {

void distill(DistillConfig config) {
  install_stop_signals();
  const World world(world_options(config));
  const Mesh mesh = build_mesh(world, config.parallelism);
  const BatchDimInfo batch_dim = batch_dim_info(mesh);
  RunFolder folder(config, world);  // locks job.dump_folder and selects the checkpoint to resume from

  // Architecture, weights, tokenizer, chat template and stop tokens all come from the base model.
  Pretrained base = open_base_model(config, folder);
  const auto tokenizer = build_tokenizer(config.tokenizer, base.tokenizer);
  const Pretrained teacher_source = open_teacher(config, *tokenizer);  // rejects another vocabulary

  // Chats are rendered and tokenized once, with a loss mask over the assistant's turns.
  const Dataset dataset = build_dataset(config.dataset, *tokenizer);
  const Provenance plan = plan_finetune(config, folder, base, dataset, *tokenizer);
  const auto loader = build_dataloader(config, dataset, *tokenizer, batch_dim);
  const auto validation = build_validation_loader(config, dataset, *tokenizer, batch_dim);

  // Frozen weights stay memory-mapped from their file.
  const auto teacher = load_teacher(config, teacher_source, world.device());
  require_embeddings(dataset, *tokenizer, *teacher);
  config.extra_weight_bytes = teacher_bytes(*teacher);  // for the memory plan
  const auto model = build_model(base, config.training.seq_len);
  require_embeddings(dataset, *tokenizer, *model);
  auto [precision, layout] = prepare_model(*model, config, world, mesh, base, plan);
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  LrSchedule schedule = build_lr_schedule(config.lr_scheduler, config.training.steps);
  const auto guard = build_outlier_guard(config.optimizer);

  // A checkpoint holds the trained parameters and identifies the base. RunContext restores `state` when the run resumes.
  Progress progress;
  const Budget budget = build_budget(config.training, *model, batch_dim.size);
  const TrainingState state{*model, *optimizer, progress, *loader, precision, guard.get(), fingerprint(*model)};
  RunContext run(folder, {config, world, layout, *tokenizer, state, budget, validation.get()});
  run.checkpointer.add_file(kProvenanceName, provenance_json(plan));
  pin_teacher(teacher_source, folder, run.checkpointer);
  run.objective = distillation_objective(config.distill, *teacher);

  // The evaluator scores held-out data, and keeps the best weights in best/.
  const FinetuneParts parts{world, layout, *tokenizer, state, run.validation, run.checkpointer, run.log};
  HeldOutEvaluator evaluator = build_held_out_evaluator(config, base, parts, teacher_kl_metric(*teacher));
  evaluator.resume();
  progress.stopped_early = evaluator.is_out_of_patience();

  while (should_continue_training(progress, budget)) {
    const auto batches = begin_step(run, schedule);
    if (!batches) {
      break;  // the epochs are over
    }
    const auto microbatches = to_microbatches(*batches, run);

    const StepLosses losses =
        compute_gradients(*model, microbatches, layout, precision,
                          with_dropout(run.objective, *model, config.adapter.dropout, config.debug.seed, progress.step));
    const at::Tensor norm = gradient_norm(*model, layout, norm_type(config.training));
    const StepTotals totals = compute_global_losses(losses, norm, run.clock.seconds(), layout);

    clip_gradients(*model, config.training.max_norm, totals.gradient_norm);
    const double lr = config.optimizer.lr * schedule.factor(progress.schedule_step);
    const Update update = run_optimizer_step(*optimizer, lr, precision, guard.get(), totals, progress);

    end_step(run, losses, totals, update, lr);  // log, checkpoint, validate
    evaluator.evaluate_if_due();
    progress.stopped_early = evaluator.is_out_of_patience();
  }
  end_run(run);
  evaluator.evaluate_last_step();
  evaluator.restore_best();                       // with eval.keep_best or eval.patience
  write_results(config, base, parts, evaluator);  // adapter/ or model/, for PEFT, transformers and llama.cpp
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    DistillConfig config;
    if (parse_config(config, {"distill", "train a model to imitate a teacher model (knowledge distillation)"}, argc, argv)) {
      check(config);
      distill(config);
    }
  });
}
