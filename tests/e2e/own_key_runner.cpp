// recipes/finetune.cpp with a key of its own. Its config wraps SftConfig, or with OWN_KEY=derived derives from it. With
// OWN_KEY=dpo, it prints what a wrapped DpoConfig resolves to.

#include <rhea/config/recipes/dpo_config.h>
#include <rhea/recipe.h>

#include <cstdlib>

using namespace rhea;

namespace {

struct UnusedSection {
  double unused = 0;

  void declare(KeyTable& keys) {
    keys.section("mine", "What this recipe adds");
    keys.add("unused", &unused, "a number");
  }
};

template <class Base>
struct WrappingConfig {
  Base base;
  UnusedSection mine;

  void declare(KeyTable& keys) {
    base.declare(keys);
    mine.declare(keys);
  }
};

struct DerivedSftConfig : SftConfig {
  UnusedSection mine;

  void declare(KeyTable& keys) override {
    SftConfig::declare(keys);
    mine.declare(keys);
  }
};

void train_with_own_key(const FinetuneConfig& config) {
  check(config);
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
      break;
    }
    const StepLosses losses = compute_gradients(run, microbatches, cross_entropy);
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
    const Program program{.name = "own_key", .summary = "fine-tune with an unused key"};
    const char* variable = std::getenv("OWN_KEY");
    const std::string form = variable != nullptr ? variable : "wrapped";
    if (WrappingConfig<SftConfig> config; form == "wrapped" && parse_config(config, program, argc, argv)) {
      train_with_own_key(config.base);
    }
    if (DerivedSftConfig config; form == "derived" && parse_finetune_config(config, program, argc, argv)) {
      train_with_own_key(config);
    }
    if (WrappingConfig<DpoConfig> config; form == "dpo" && parse_config(config, program, argc, argv)) {
      fmt::print("{}", to_toml(key_table_of(config)));
    }
  });
}
