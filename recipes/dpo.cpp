// Preference tuning of a pretrained model on pairs of a chosen and a rejected response. By default, the loss is DPO's plus the
// cross entropy of the chosen response; dpo.loss selects plain DPO, IPO, SimPO or ORPO.
//
//   rhea dpo model.path=HuggingFaceTB/SmolLM2-135M-Instruct dataset.path=pairs.jsonl
//
// The loop is that of finetune.cpp, with an objective whose items are pairs.

#include <rhea/finetune/dpo/preference_objective.h>
#include <rhea/finetune/dpo/reference.h>
#include <rhea/recipe.h>

using namespace rhea;

namespace {

void dpo(const DpoConfig& config) {
  const World world = build_world(config);
  const FinetunePlan plan(config, world);  // checks the settings against the run folder, the base model and the data
  const DataLoaders loaders = build_loaders(plan);
  TrainableModel model = build_model(plan);
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);  // restores them when the run resumes

  // The reference is the starting model, also when the run resumes. Only its log-probs stay in memory.
  const LogprobTable reference = compute_reference_logprobs(config, plan.base(), plan.provenance(), run);
  run.context().objective = preference_objective(config.dpo, reference, loaders.validation(), world.group());  // of validation
  HeldOutEvaluator evaluator = build_evaluator(plan, run, reward_accuracy_metric());

  while (should_continue_training(run)) {
    const auto microbatches = begin_step(run);
    if (microbatches.empty()) {
      break;  // the epochs are over
    }
    const Objective objective = preference_objective(config.dpo, reference, microbatches, *model.layout().ranks);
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
    DpoConfig config;
    if (parse_config_for_data(config, {"dpo", "train a model on preference pairs (DPO, IPO, SimPO or ORPO)"}, argc, argv)) {
      check(config);
      dpo(config);
    }
  });
}
