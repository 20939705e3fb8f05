// Supervised fine-tuning (SFT) of a pretrained model on chats, prompts or text.
//
//   rhea run finetune model.path=HuggingFaceTB/SmolLM2-135M-Instruct dataset.path=chats.jsonl
//
// adapter.kind=lora trains a LoRA adapter (QLoRA with model.quantize or a quantized GGUF base), dora a DoRA adapter, and none all
// weights. The loop is that of pretrain.cpp.

#include <rhea/recipe.h>

using namespace rhea;

namespace {

void finetune(const FinetuneConfig& config) {
  const World world = build_world(config);
  const FinetunePlan plan(config, world);  // checks the settings against the run folder, the base model and the data
  const DataLoaders loaders = build_loaders(plan);
  TrainableModel model = build_model(plan);
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);  // restores them when the run resumes

  // The evaluator scores held-out data, starts the decay when that no longer improves, and keeps the best weights in best/.
  HeldOutEvaluator evaluator = build_evaluator(plan, run);

  while (should_continue_training(run)) {
    const auto microbatches = begin_step(run);
    if (microbatches.empty()) {
      break;  // the epochs are over
    }
    const StepLosses losses = compute_gradients(run, microbatches, cross_entropy);
    const StepTotals totals = compute_global_losses(run, losses);
    clip_gradients(*model, config.training.max_norm, totals.gradient_norm);
    const double lr = run.learning_rate();
    const Update update = run_optimizer_step(run, lr, totals);

    end_step(run, losses, totals, update, lr);  // log, checkpoint, validate
    evaluate_if_due(run, evaluator);
  }
  end_run(run);
  write_results(plan, evaluator);  // adapter/ or model/, for PEFT, transformers and llama.cpp
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    SftConfig config;
    if (parse_finetune_config(config, {"finetune", "fine-tune a pretrained model (LoRA or full)"}, argc, argv)) {
      finetune(config);
    }
  });
}
