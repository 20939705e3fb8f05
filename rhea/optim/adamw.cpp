// Loshchilov and Hutter, "Decoupled weight decay regularization", ICLR 2019.
#include "rhea/ops/adamw/adamw_steps.h"
#include "rhea/ops/cpu/task_queue.h"
#include "rhea/optim/optimizer.h"

#include <ATen/ops/_fused_adamw.h>
#include <c10/core/GradMode.h>

#include <vector>

namespace rhea {
namespace {

class AdamW final : public UpdateRule {
 public:
  explicit AdamW(const OptimizerOptions& options) : options_(options) {}

  std::vector<std::string> state_names() const override { return {"exp_avg", "exp_avg_sq"}; }

  bool is_shardable(std::string_view /*name*/) const override { return true; }

  // On a CPU, ATen would start a parallel region for each tensor.
  void apply(const GroupUpdate& update) const override {
    if (!update.step.is_cpu()) {
      run_kernel(update, update.parameters, update.gradients, update.state[0], update.state[1]);
      return;
    }
    std::vector<ops::cpu::Stage> stages;
    for (std::size_t i = 0; i < update.parameters.size(); ++i) {
      const std::int64_t blocks = (update.parameters[i].numel() + kBlock - 1) / kBlock;
      const auto run = [this, &update, i](std::int64_t begin, std::int64_t end) {
        apply_to(update, i, begin * kBlock, end * kBlock);
      };
      stages.push_back(ops::cpu::range_stage(blocks, ops::kAdamWTaskElements / kBlock, run));
      stages.back().waits = false;
    }
    ops::cpu::run_stages(stages);
  }

 private:
  // Tasks begin at whole vectors, because the kernel's scalar tail rounds differently.
  static constexpr std::int64_t kBlock = 64;

  void apply_to(const GroupUpdate& update, std::size_t i, std::int64_t begin, std::int64_t end) const {
    const c10::AutoGradMode no_grad(false);  // is per thread
    const auto part = [&](const at::Tensor& x) { return end - begin >= x.numel() ? x : x.view({-1}).slice(0, begin, end); };
    run_kernel(update, part(update.parameters[i]), part(update.gradients[i]), part(update.state[0][i]), part(update.state[1][i]));
  }

  void run_kernel(const GroupUpdate& update, at::TensorList parameters, at::TensorList gradients, at::TensorList first,
                  at::TensorList second) const {
    const std::vector<at::Tensor> steps(parameters.size(), update.step);
    at::_fused_adamw_(parameters, gradients, first, second, /*max_exp_avg_sqs=*/{}, steps, update.lr, options_.beta1,
                      options_.beta2, update.weight_decay, options_.eps, /*amsgrad=*/false, /*maximize=*/false);
  }

  OptimizerOptions options_;
};

}  // namespace

std::shared_ptr<const UpdateRule> adamw(const OptimizerOptions& options) {
  return std::make_shared<AdamW>(options);
}

}  // namespace rhea
