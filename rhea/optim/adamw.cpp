// Loshchilov and Hutter, "Decoupled weight decay regularization", ICLR 2019.
#include "rhea/optim/optimizer.h"

#include <ATen/Parallel.h>
#include <ATen/ops/_fused_adamw.h>
#include <c10/core/GradMode.h>

#include <algorithm>

namespace rhea {
namespace {

class AdamW final : public UpdateRule {
 public:
  explicit AdamW(const OptimizerOptions& options) : options_(options) {}

  std::vector<std::string> state_names() const override { return {"exp_avg", "exp_avg_sq"}; }

  bool is_shardable(std::string_view /*name*/) const override { return true; }

  // The kernel starts all threads for each tensor. For small ones, such as LoRA's, each thread takes whole tensors instead.
  void apply(const GroupUpdate& update) const override {
    constexpr std::int64_t kSmall = 1 << 17;
    const auto is_small = [](const at::Tensor& parameter) { return parameter.is_cpu() && parameter.numel() <= kSmall; };
    const std::int64_t count = std::ssize(update.parameters);
    if (!std::ranges::all_of(update.parameters, is_small)) {
      return apply_to(update, 0, count);
    }
    at::parallel_for(0, count, 1, [&](std::int64_t begin, std::int64_t end) {
      const c10::AutoGradMode no_grad(false);  // is per thread
      apply_to(update, begin, end);
    });
  }

 private:
  void apply_to(const GroupUpdate& update, std::int64_t begin, std::int64_t end) const {
    const auto part = [&](at::TensorList tensors) { return tensors.slice(begin, end - begin); };
    const std::vector<at::Tensor> steps(end - begin, update.step);
    at::_fused_adamw_(part(update.parameters), part(update.gradients), part(update.state[0]), part(update.state[1]),
                      /*max_exp_avg_sqs=*/{}, steps, update.lr, options_.beta1, options_.beta2, update.weight_decay, options_.eps,
                      /*amsgrad=*/false, /*maximize=*/false);
  }

  OptimizerOptions options_;
};

}  // namespace

std::shared_ptr<const UpdateRule> adamw(const OptimizerOptions& options) {
  return std::make_shared<AdamW>(options);
}

}  // namespace rhea
