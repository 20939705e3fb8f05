// Supervised fine-tuning (SFT) of a pretrained model on chats, prompts or text.
//
//   rhea run finetune model.path=HuggingFaceTB/SmolLM2-135M-Instruct dataset.path=chats.jsonl
//
// adapter.kind=lora trains a LoRA adapter (QLoRA with model.quantize or a quantized GGUF base), dora a DoRA adapter, and none all
// weights. The loop is that of pretrain.cpp.

#include <rhea/recipe.h>

using namespace rhea;

const auto with_z_loss = [](Model& model, const Microbatch& batch) {
  const at::Tensor z = model.logits(model.hidden_states(batch.inputs)).logsumexp(-1);
  return cross_entropy(model, batch).add(z.square().mul(batch.labels.ne(-100)).sum(), 1e-4);
};
namespace {

void finetune(const FinetuneConfig& config) {
  install_stop_signals();
  const World world(world_options(config));
  const Mesh mesh = build_mesh(world, config.parallelism);
  const BatchDimInfo batch_dim = batch_dim_info(mesh);
  RunFolder folder(config, world);  // locks job.dump_folder and selects the checkpoint to resume from

  // Architecture, weights, tokenizer, chat template and stop tokens all come from the base model.
  Pretrained base = open_base_model(config, folder);
  const auto tokenizer = build_tokenizer(config.tokenizer, base.tokenizer);

  // Chats are rendered and tokenized once, with a loss mask over the assistant's turns.
  const Dataset dataset = build_dataset(config.dataset, *tokenizer);
  const Provenance plan = plan_finetune(config, folder, base, dataset, *tokenizer);
  const auto loader = build_dataloader(config, dataset, *tokenizer, batch_dim);
  const auto validation = build_validation_loader(config, dataset, *tokenizer, batch_dim);

  // Frozen weights stay memory-mapped from their file.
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

  // The evaluator scores held-out data, starts the decay when that no longer improves, and keeps the best weights in best/.
  const FinetuneParts parts{world, layout, *tokenizer, state, run.validation, run.checkpointer, run.log};
  HeldOutEvaluator evaluator = build_held_out_evaluator(config, base, parts);
  evaluator.resume();
  progress.stopped_early = evaluator.is_out_of_patience();

  while (should_continue_training(progress, budget)) {
    const auto batches = begin_step(run, schedule);
    if (!batches) {
      break;  // the epochs are over
    }
    const auto microbatches = to_microbatches(*batches, run);

    auto loss = with_dropout(with_z_loss, *model, config.adapter.dropout, config.debug.seed, progress.step);
    const StepLosses losses = compute_gradients(*model, microbatches, layout, precision, std::move(loss));  // dropout ends here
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
    FinetuneConfig config;
    config.dependent_defaults.finds_length = true;  // unless epochs, steps or a budget are given
    if (parse_finetune_config(config, {"finetune", "fine-tune a pretrained model (LoRA or full)"}, argc, argv)) {
      finetune(config);
    }
  });
}
