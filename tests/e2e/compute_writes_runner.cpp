// A trainer whose `compute` does more than compute: SAM moves the weights between two passes, a registered counter scales the
// learning rate, and step 3 unfreezes a layer once and for all.
//
//   AS_REPLICA   trains on replicas: flat or hierarchical
//   UPHILL       data: moves the weights through data(); optimizer: takes an optimizer step between the passes instead
//   LOOP_WRITES  a replica's loop writes a registered tensor outside `update`
//   DIES_AT      this replica is killed in the second pass of that step, once it has a peer

#include <rhea/ft/build_replicas.h>
#include <rhea/recipe.h>
#include <rhea/train/plan/indexed_plan.h>

#include <ATen/ops/arange.h>

#include <csignal>
#include <cstdlib>

using namespace rhea;

namespace {

constexpr std::int64_t kSamExamples = 50;
constexpr std::int64_t kSamWidth = 8;

std::unique_ptr<Module> build_sam_module() {
  auto module = std::make_unique<Module>();
  for (int i = 0; i < 2; ++i) {
    const Linear& linear = module->add_linear(fmt::format("l{}", i), kSamWidth, kSamWidth, Initializer::normal(0.5));
    module->add_layer([&linear](const Tensors& x) { return Tensors{linear(x[0]).tanh()}; });
  }
  return module;
}

at::Tensor sam_loss(Model& model, const Microbatch& batch) {
  const at::Tensor x = (example_indices(batch).unsqueeze(1) * 3 + at::arange(kSamWidth)).square().sin();
  return (forward(model, {x})[0] - x.roll(1, 1)).square().sum();
}

class SamStep {
 public:
  SamStep(TrainingRun& run, TrainableModel& model) : run_(&run), model_(&model) {
    if (const char* uphill = std::getenv("UPHILL")) {
      uphill_ = uphill;
    }
    run.register_state("computed", computed_);
    model->parameters().front().tensor.set_requires_grad(false);
  }

  StepTotals compute(std::span<const Microbatch> microbatches) {
    Model& model = **model_;
    if (++computed_ == 3) {
      model.parameters().front().tensor.set_requires_grad(true);
    }
    losses_ = compute_gradients(*run_, microbatches, sam_loss);
    const double scale = 0.2 / gradient_norm(model, model_->layout()).item<double>();
    std::vector<std::pair<at::Tensor, at::Tensor>> moved;
    for (const NamedTensor& parameter : trained_parameters(model)) {
      moved.emplace_back(parameter.tensor.detach(), parameter.tensor.detach().clone());
      (uphill_ == "data" ? parameter.tensor.data() : parameter.tensor.detach()).add_(parameter.tensor.grad(), scale);
    }
    if (uphill_ == "optimizer") {
      restore(std::exchange(moved, {}));
      run_->context().state.optimizer.step(run_->learning_rate());
    }
    compute_gradients(*run_, microbatches, [this](Model& of, const Microbatch& batch) {
      die_if_due();
      return sam_loss(of, batch);
    });
    restore(moved);
    return compute_global_losses(*run_, losses_);
  }

  Update update(const StepTotals& totals) {
    return run_optimizer_step(*run_, run_->learning_rate() * static_cast<double>(1 + (computed_ % 2)), totals);
  }

  [[nodiscard]] const StepLosses& losses() const { return losses_; }

 private:
  void restore(const std::vector<std::pair<at::Tensor, at::Tensor>>& moved) const {
    for (const auto& [weight, before] : moved) {
      // A part of a move through data() stays, as that of a codebook would.
      uphill_ == "data" ? weight.data().lerp_(before, 0.99) : weight.copy_(before);
    }
  }

  void die_if_due() const {
    const char* step = std::getenv("DIES_AT");
    const bool has_peer = model_->layout().ranks->size() > run_->context().world.size();
    if (step != nullptr && has_peer && run_->progress().step + 1 >= std::stoll(step)) {
      static_cast<void>(std::raise(SIGKILL));
    }
  }

  TrainingRun* run_;
  TrainableModel* model_;
  std::int64_t computed_ = 0;
  StepLosses losses_;
  std::string uphill_;
};

void train_sam(const IndexedConfig& config) {
  const World world = build_world(config);
  const IndexedPlan plan(config, world, kSamExamples, /*content_hash=*/1);
  const DataLoaders loaders = build_loaders(plan);
  TrainableModel model = build_model(plan, build_sam_module());
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);
  SamStep step(run, model);
  while (should_continue_training(run)) {
    const StepTotals totals = step.compute(begin_step(run));
    const Update outcome = step.update(totals);
    end_step(run, step.losses(), totals, outcome, run.learning_rate());
  }
  end_run(run);
}

void train_sam_on_replicas(const WithReplicas<IndexedConfig>& given, ReplicaTopology topology) {
  const World world = build_world(given);
  const auto config = for_this_replica(given, world.size());
  const IndexedPlan plan(config, world, kSamExamples, /*content_hash=*/1);
  ReplicaMesh mesh(world, plan.mesh(), topology);
  const DataLoaders loaders(plan, BatchDimInfo{}, plan.batch_dim());
  TrainableModel model = build_model(plan, build_sam_module(), mesh.groups());
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);
  SamStep step(run, model);
  at::Tensor sum = at::arange(2);
  if (std::getenv("LOOP_WRITES") != nullptr) {
    run.register_state("sum", sum);
  }
  auto replicas = build_replicas(config.fault_tolerance, plan, run, mesh, std::bind_front(&SamStep::compute, &step),
                                 std::bind_front(&SamStep::update, &step));
  while (const auto totals = compute_with_quorum(run, *replicas, run.schedule())) {
    const Update outcome = step.update(*totals);
    sum.add_(1);
    end_step(run, *replicas, mesh, step.losses(), *totals, outcome, run.learning_rate());
  }
  end_run(run, std::move(replicas));
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    const char* topology = std::getenv("AS_REPLICA");
    if (IndexedConfig config; topology == nullptr) {
      parse_config(config, {"sam", ""}, argc, argv);
      train_sam(config);
      return;
    }
    WithReplicas<IndexedConfig> config;
    parse_config(config, {"sam", ""}, argc, argv);
    train_sam_on_replicas(config, std::string_view(topology) == "flat" ? ReplicaTopology::kFlat : ReplicaTopology::kHierarchical);
  });
}
