// A loss that reads the dataset's columns: finetune.cpp, trusting a forum's answers only as far as their votes go.
//
//   rhea run examples/recipes/column_loss.cpp model.path=MODEL dataset.path=answers.csv dataset.columns=source,votes
//
// per_label() works under any packing, prefix sharing and layout. To support dataset.weight_column too, a loss must multiply
// by label_weights(batch).

#include <rhea/recipe.h>

using namespace rhea;

namespace {

at::Tensor by_votes(Model& model, const Microbatch& batch) {
  const at::Tensor trust = per_label(
      batch, [](const ExampleRecord& example) { return example.text("source") == "forum" ? example.number("votes") / 10 : 1.0; });
  return -(model.token_logprobs(batch.inputs, batch.labels) * trust).sum();
}

void finetune(const FinetuneConfig& config) {
  const World world = build_world(config);
  const FinetunePlan plan(config, world);
  const DataLoaders loaders = build_loaders(plan);
  TrainableModel model = build_model(plan);
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);
  HeldOutEvaluator evaluator = build_evaluator(plan, run);

  while (should_continue_training(run)) {
    const auto microbatches = begin_step(run);
    if (microbatches.empty()) {
      break;  // the epochs are over
    }
    const StepLosses losses = compute_gradients(run, microbatches, by_votes);
    const StepTotals totals = compute_global_losses(run, losses);
    clip_gradients(*model, config.training.max_norm, totals.gradient_norm);
    const double lr = run.learning_rate();
    const Update update = run_optimizer_step(run, lr, totals);

    end_step(run, losses, totals, update, lr);
    evaluate_if_due(run, evaluator);
  }
  end_run(run);
  write_results(plan, evaluator);
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    SftConfig config;
    if (parse_finetune_config(config, {"finetune", "fine-tune with a loss that reads columns"}, argc, argv)) {
      finetune(config);
    }
  });
}
