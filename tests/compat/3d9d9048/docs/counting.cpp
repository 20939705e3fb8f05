#include <rhea/distributed/process_group.h>
#include <rhea/models/build_model.h>
#include <rhea/optim/optimizer.h>
#include <rhea/train/gradients.h>
#include <rhea/train/mixed_precision.h>
#include <rhea/train/program.h>

#include <ATen/ops/arange.h>

#include <cstdio>

using namespace rhea;

// Moves each weight by the sign of its momentum.
class Signum : public UpdateRule {
 public:
  std::vector<std::string> state_names() const override { return {"momentum"}; }

  void apply(const GroupUpdate& update) const override {
    for (std::size_t i = 0; i < update.parameters.size(); ++i) {
      const at::Tensor& momentum = update.state[0][i];
      momentum.lerp_(update.gradients[i], 0.1);
      update.parameters[i].add_(momentum.sign(), -update.lr);
    }
  }
};

int main() {
  run_program([] {
    const auto model = build_model({.family = "llama3", .flavor = "debugmodel_2l", .vocab_size = 64, .max_seq_len = 32});
    model->materialize(at::kCPU, /*seed=*/1);
    MixedPrecision precision("float32", *model, at::kCPU);
    const ParameterGroup group{.rule = std::make_shared<Signum>(), .parameters = named_parameters(*model)};
    Optimizer optimizer(std::vector{group});
    const auto ranks = single_rank_group();

    const at::Tensor numbers = at::arange(33, at::kLong).unsqueeze(0);
    Microbatch batch;
    batch.inputs.tokens = numbers.narrow(1, 0, 32).contiguous();
    batch.labels = numbers.narrow(1, 1, 32).contiguous();
    batch.valid_labels = 32;

    for (int step = 1; step <= 5; ++step) {
      const StepLosses losses = compute_gradients(*model, {&batch, 1}, *ranks, precision);
      optimizer.step(/*lr=*/1e-3);
      std::printf("step %d: loss %.1f\n", step, losses.loss_sum.item<double>() / 32);
    }
  });
}
