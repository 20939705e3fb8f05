// A custom optimizer: pretrain.cpp with a short Muon for the hidden matrices, and AdamW for all other parameters.
//
//   rhea run examples/recipes/muon.cpp --config llama3/small dataset.path=my_texts/ job.dump_folder=outputs/muon
//
// Under FSDP, a rule that is not shardable gets one full matrix at a time, on one of the ranks, so it must keep all its state in
// update.state. TrainingRun, RunContext and Checkpointer::load() arrange that; a loop without them calls shard_optimizer().
// pretrain_fault_tolerant accepts only shardable rules under FSDP.

#include <rhea/recipe.h>

#include <algorithm>
#include <cmath>

using namespace rhea;

namespace {

// Keller Jordan et al., "Muon: an optimizer for hidden layers in neural networks", 2024.
class Muon : public UpdateRule {
 public:
  std::vector<std::string> state_names() const override { return {"momentum"}; }
  bool is_shardable(std::string_view /*name*/) const override { return false; }  // needs full matrices

  void apply(const GroupUpdate& update) const override {
    for (std::size_t i = 0; i < update.parameters.size(); ++i) {
      const at::Tensor& weight = update.parameters[i];
      const at::Tensor& gradient = update.gradients[i];
      const at::Tensor& momentum = update.state[0][i];
      momentum.mul_(0.95).add_(gradient);
      const double scale = std::sqrt(std::max(1.0, static_cast<double>(weight.size(0)) / static_cast<double>(weight.size(1))));
      weight.mul_(1 - update.lr * update.weight_decay).add_(orthogonalize(gradient + 0.95 * momentum), -update.lr * scale);
    }
  }

 private:
  // Five steps of a Newton-Schulz iteration bring all singular values close to 1.
  static at::Tensor orthogonalize(const at::Tensor& matrix) {
    const bool tall = matrix.size(0) > matrix.size(1);
    at::Tensor x = (tall ? matrix.t() : matrix) / (matrix.norm() + 1e-7);
    for (int i = 0; i < 5; ++i) {
      const at::Tensor a = x.mm(x.t());
      x = 3.4445 * x + (2.0315 * a.mm(a) - 4.7750 * a).mm(x);
    }
    return tall ? x.t() : x;
  }
};

std::unique_ptr<Optimizer> build_muon(const Model& model) {
  ParameterGroup matrices{.rule = std::make_shared<Muon>(), .parameters = {}, .weight_decay = 0.1, .lr_scale = 4};
  ParameterGroup others{.rule = adamw({}), .parameters = {}, .weight_decay = 0.1};
  for (const NamedTensor& parameter : named_parameters(model)) {
    const bool is_hidden = parameter.name.starts_with("layers.") && parameter.tensor.dim() == 2;
    (is_hidden ? matrices : others).parameters.push_back(parameter);
  }
  return std::make_unique<Optimizer>(std::vector{matrices, others});
}

void pretrain(const PretrainConfig& config) {
  const World world = build_world(config);
  const PretrainPlan plan(config, world);
  const DataLoaders loaders = build_loaders(plan);
  TrainableModel model = build_model(plan);
  const auto optimizer = build_muon(*model);
  TrainingRun run(plan, loaders, model, *optimizer);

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

    end_step(run, losses, totals, update, lr);
  }
  end_run(run);
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    PretrainConfig config;
    if (parse_config(config, {"pretrain", "pre-train with a custom optimizer"}, argc, argv)) {
      check(config);
      pretrain(config);
    }
  });
}
