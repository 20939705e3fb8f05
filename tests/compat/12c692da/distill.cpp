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
  const World world = build_world(config);
  const FinetunePlan plan(config, world);  // checks the settings against the run folder, the base model and the data
  const DataLoaders loaders = build_loaders(plan);
  const auto teacher = build_teacher(plan, config);
  TrainableModel model = build_model(plan);
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);  // restores them when the run resumes

  const Objective objective = distillation_objective(config.distill, *teacher);
  run.context().objective = objective;  // of validation
  HeldOutEvaluator evaluator = build_evaluator(plan, run, teacher_kl_metric(*teacher));

  while (should_continue_training(run)) {
    const auto microbatches = begin_step(run);
    if (microbatches.empty()) {
      break;  // the epochs are over
    }
    const StepLosses losses = compute_gradients(run, microbatches, objective);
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
    DistillConfig config;
    if (parse_config_for_data(config, {"distill", "train a model to imitate a teacher model (knowledge distillation)"}, argc,
                              argv)) {
      distill(config);
    }
  });
}
