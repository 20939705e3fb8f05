// A regression on indexed examples, whose keys bring about what a user's trainer may meet. With AS_REPLICA set, it is a replica.
// EXAMPLES sets their number, LOG_INDICES logs those that are dealt and announced, and FINAL_WEIGHTS names a file for the result.

#include <rhea/checkpoint/safetensors.h>
#include <rhea/ft/build_replicas.h>
#include <rhea/recipe.h>
#include <rhea/train/plan/indexed_plan.h>

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <fmt/ranges.h>
#include <torch/csrc/autograd/autograd.h>

#include <cstdlib>

using namespace rhea;

namespace {

std::int64_t count_rows() {
  const char* examples = std::getenv("EXAMPLES");
  return examples != nullptr ? std::stoll(examples) : 200;
}

struct RegressionConfig : IndexedConfig {
  double offset = 0;
  std::int64_t wrong_from = 1000;
  std::int64_t slope = 1;
  std::string misuse = "none";
  std::string input = "plain";

  void declare(KeyTable& keys) override {
    IndexedConfig::declare(keys);
    keys.section("test", "");
    keys.add("offset", &offset, "is added to each example's loss");
    keys.add("wrong_from", &wrong_from, "the step from which training has the opposite targets");
    keys.add("slope", &slope, "of the targets");
    keys.add("misuse", &misuse, "a matrix outside its layer, or a second model",
             one_of({"none", "next", "last", "twin", "idle_twin", "registered_twin"}));
    keys.add("input", &input, "how an earlier pass changes the input", one_of({"plain", "chained", "probed", "second_order"}));
    keys.set_affects(Affects::kNothing, {"slope"});  // it is the content hash
  }
  [[nodiscard]] std::unique_ptr<TrainConfig> with_defaults() const override { return std::make_unique<RegressionConfig>(); }
};

std::unique_ptr<Module> build_regressor(const std::string& misuse) {
  auto module = std::make_unique<Module>();
  const Linear& first = module->add_linear("first", 4, 4, Initializer::normal(0.3));
  module->add_layer([&first, &model = *module, reads_next = misuse == "next"](const Tensors& x) {
    return Tensors{reads_next ? first(x[0]).matmul(model.parameters().back().tensor) : first(x[0])};
  });
  const Linear& second = module->add_linear("second", 4, 4, Initializer::normal(0.3));
  module->add_layer([&second](const Tensors& x) { return Tensors{second(x[0])}; });
  if (misuse == "last") {
    module->add_linear("last", 4, 4, Initializer::normal(0.3));
  }
  return module;
}

at::Tensor after_earlier_pass(Model& model, const at::Tensor& x, const std::string& kind) {
  if (kind == "plain") {
    return x;
  }
  if (kind == "chained") {
    return forward(model, {x})[0];
  }
  const at::Tensor probe = x.clone().set_requires_grad(true);
  const bool has_graph = kind == "second_order";
  return x + torch::autograd::grad({forward(model, {probe})[0].sum()}, {probe}, {}, has_graph, has_graph)[0];
}

Objective regression_objective(const RegressionConfig& config, const RunContext& run) {
  const auto evaluate = [&config, &run](Model& model, const Microbatch& batch) {
    const at::Tensor x = (example_indices(batch).unsqueeze(1) * at::arange(1, 5, at::kFloat)).sin();
    const bool is_wrong = model.is_training() && run.state.progress.step >= config.wrong_from;
    const at::Tensor input = after_earlier_pass(model, x, config.input);
    const at::Tensor error = forward(model, {input})[0] - (x * (is_wrong ? -config.slope : config.slope));
    return ObjectiveSums{.loss = error.square().sum() + (config.offset * static_cast<double>(x.size(0)))};
  };
  return {.evaluate = evaluate};
}

void log_noise(const RunContext& run, const Microbatch& batch) {
  log_info("noise outside the objective: {:.5f}", example_randn(run, batch, "noise", {}).sum().item<double>());
}

void log_indices(RunContext& run, std::span<const Microbatch> dealt) {
  if (std::getenv("LOG_INDICES") == nullptr) {
    return;
  }
  std::vector<std::int64_t> indices;
  for (const Microbatch& batch : dealt) {
    std::ranges::transform(batch.examples, std::back_inserter(indices), &ExampleRecord::document);
  }
  const at::Tensor next = next_example_indices(run);
  // Other ranks than the first show only warnings.
  log_warning("dealt {} and next {}", indices, std::span(next.const_data_ptr<std::int64_t>(), next.numel()));
}

void save_final_weights(TrainableModel& model, const World& world) {
  const char* file = std::getenv("FINAL_WEIGHTS");
  if (file == nullptr) {
    return;
  }
  gather_weights(model.layout());
  std::vector<NamedTensor> weights;
  for (const Parameter& parameter : model->parameters()) {
    weights.push_back({parameter.name, parameter.tensor});
  }
  if (world.rank() == 0) {
    write_safetensors(file, weights);
  }
}

void train_regressor(const RegressionConfig& config) {
  const World world = build_world(config);
  const IndexedPlan plan(config, world, count_rows(), config.slope);
  const DataLoaders loaders = build_loaders(plan);
  TrainableModel model = build_model(plan, build_regressor(config.misuse));
  std::vector<NamedTensor> twin;
  if (config.misuse.ends_with("twin")) {
    twin = trained_parameters(*build_model(plan, build_regressor(config.misuse)));
  }
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);
  run.context().objective = regression_objective(config, run);
  if (config.misuse == "registered_twin") {
    run.register_state("twin", twin);
  }
  log_indices(run, {});
  while (should_continue_training(run)) {
    if (!twin.empty() && config.misuse != "idle_twin") {
      twin.front().tensor.detach().add_(1);
    }
    const auto microbatches = begin_step(run);
    if (microbatches.empty()) {
      break;
    }
    log_noise(run, microbatches.front());
    log_indices(run, microbatches);
    const StepLosses losses = compute_gradients(run, microbatches, run.context().objective);
    const StepTotals totals = compute_global_losses(run, losses);
    const double lr = run.learning_rate();
    end_step(run, losses, totals, run_optimizer_step(run, lr, totals), lr);
  }
  end_run(run);
  save_final_weights(model, world);
}

void train_regressor_on_replicas(const WithReplicas<RegressionConfig>& given) {
  const World world = build_world(given);
  const auto config = for_this_replica(given, world.size());
  const IndexedPlan plan(config, world, count_rows(), config.slope);
  ReplicaMesh mesh(world, plan.mesh(), ReplicaTopology::kHierarchical);
  const DataLoaders loaders(plan, BatchDimInfo{}, plan.batch_dim());
  TrainableModel model = build_model(plan, build_regressor(config.misuse), mesh.groups());
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);
  run.context().objective = regression_objective(config, run);
  StepLosses losses;
  const auto compute = [&](std::span<const Microbatch> microbatches) {
    log_indices(run, microbatches);
    losses = compute_gradients(run, microbatches, run.context().objective);
    return compute_global_losses(run, losses);
  };
  const auto update = [&](const StepTotals& totals) { return run_optimizer_step(run, run.learning_rate(), totals); };
  auto replicas = build_replicas(config.fault_tolerance, plan, run, mesh, compute, update);
  while (const auto totals = compute_with_quorum(run, *replicas, run.schedule())) {
    const Update outcome = update(*totals);
    end_step(run, *replicas, mesh, losses, *totals, outcome, run.learning_rate());
  }
  end_run(run, std::move(replicas));
  save_final_weights(model, world);
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    if (RegressionConfig config; std::getenv("AS_REPLICA") == nullptr) {
      parse_config(config, {"regression", ""}, argc, argv);
      train_regressor(config);
      return;
    }
    WithReplicas<RegressionConfig> config;
    parse_config(config, {"regression", ""}, argc, argv);
    train_regressor_on_replicas(config);
  });
}
