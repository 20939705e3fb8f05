// A fine-tuning recipe with an EMA of its weights, for own_state_test.py. The environment variable EMA selects a variant.

#include <rhea/ft/build_replicas.h>
#include <rhea/ft/finetune/finetune_replicas.h>
#include <rhea/recipe.h>

#include <cstdlib>

using namespace rhea;

namespace {

bool is_variant(std::string_view name) {
  const char* chosen = std::getenv("EMA");
  return chosen != nullptr && chosen == name;
}

class Ema {
 public:
  Ema(TrainingRun& run, const Model& model) : weights_(trained_parameters(model)) {
    for (const NamedTensor& weight : weights_) {
      averages_.push_back({weight.name + (is_variant("misnamed") ? "_" : ""), weight.tensor.detach().clone()});
    }
    run.register_state("ema", averages_);
    run.register_state("updates", updates_);
  }

  void update() {
    const double fraction = 0.01 + (0.5 / static_cast<double>(++updates_));
    for (std::size_t i = 0; i < weights_.size(); ++i) {
      averages_[i].tensor = averages_[i].tensor.lerp(weights_[i].tensor.detach(), fraction);
    }
  }

  void apply() const {
    for (std::size_t i = 0; i < weights_.size(); ++i) {
      weights_[i].tensor.detach().copy_(averages_[i].tensor);
    }
  }

 private:
  std::vector<NamedTensor> weights_;
  std::vector<NamedTensor> averages_;
  std::int64_t updates_ = 0;
};

void train(const FinetuneConfig& config) {
  const World world = build_world(config);
  const FinetunePlan plan(config, world);
  const DataLoaders loaders = build_loaders(plan);
  TrainableModel model = build_model(plan);
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);
  Ema ema(run, *model);
  HeldOutEvaluator evaluator = build_evaluator(plan, run);
  while (should_continue_training(run)) {
    const StepLosses losses = compute_gradients(run, begin_step(run), cross_entropy);
    const StepTotals totals = compute_global_losses(run, losses);
    const Update update = run_optimizer_step(run, run.learning_rate(), totals);
    ema.update();
    if (!is_variant("end_step")) {
      end_step(run, losses, totals, update, run.learning_rate());
    }
    evaluate_if_due(run, evaluator);
  }
  if (!is_variant("end_run")) {
    end_run(run);
    ema.apply();
    write_results(plan, evaluator);
  }
}

void train(const FinetuneReplicaConfig& config) {
  const World world = build_world(config);
  const FinetunePlan plan(config, world);
  ReplicaMesh mesh(world, plan.mesh());
  const DataLoaders loaders = build_loaders(plan);
  TrainableModel model = build_model(plan);
  model.layout() = Layout(mesh.groups().ranks);
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);
  Ema ema(run, *model);
  ReplicaEvaluator evaluator(plan, run, mesh);
  StepLosses losses;
  const auto compute = [&](std::span<const Microbatch> microbatches) {
    losses = compute_gradients(run, microbatches, cross_entropy);
    return compute_global_losses(run, losses);
  };
  const auto update = [&](const StepTotals& totals) {
    const Update outcome = run_optimizer_step(run, run.learning_rate(), totals);
    ema.update();
    return outcome;
  };
  auto replicas = build_replicas(config.fault_tolerance, plan, run, mesh, compute, update, &evaluator);
  while (const auto totals = compute_with_quorum(run, *replicas, run.schedule())) {
    end_step(run, *replicas, mesh, losses, *totals, update(*totals), run.learning_rate());
  }
  end_run(run, std::move(replicas));
}

template <class Config>
void parse_and_train(int argc, char** argv) {
  Config config;
  if (parse_finetune_config(config, {"ema", "fine-tune with an EMA"}, argc, argv)) {
    train(config);
  }
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    if (is_variant("replica")) {
      parse_and_train<FinetuneReplicaConfig>(argc, argv);
    } else {
      parse_and_train<SftConfig>(argc, argv);
    }
  });
}
