// Loshchilov and Hutter, "Decoupled weight decay regularization", ICLR 2019.
#include "rhea/optim/optimizer.h"

#include <ATen/ops/_fused_adamw.h>

namespace rhea {
namespace {

class AdamW final : public UpdateRule {
 public:
  explicit AdamW(const OptimizerOptions& options) : options_(options) {}

  std::vector<std::string> state_names() const override { return {"exp_avg", "exp_avg_sq"}; }

  bool is_shardable(std::string_view /*name*/) const override { return true; }

  void apply(const GroupUpdate& update) const override {
    const std::vector<at::Tensor> steps(update.parameters.size(), update.step);
    at::_fused_adamw_(update.parameters, update.gradients, update.state[0], update.state[1], /*max_exp_avg_sqs=*/{}, steps,
                      update.lr, options_.beta1, options_.beta2, update.weight_decay, options_.eps, /*amsgrad=*/false,
                      /*maximize=*/false);
  }

 private:
  OptimizerOptions options_;
};

}  // namespace

std::shared_ptr<const UpdateRule> adamw(const OptimizerOptions& options) {
  return std::make_shared<AdamW>(options);
}

}  // namespace rhea
