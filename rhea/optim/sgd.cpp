#include "rhea/optim/optimizer.h"

#include <ATen/ops/_fused_sgd.h>

namespace rhea {
namespace {

class Sgd final : public UpdateRule {
 public:
  Sgd(double momentum, bool nesterov) : momentum_(momentum), nesterov_(nesterov) {}

  std::vector<std::string> state_names() const override {
    return momentum_ == 0 ? std::vector<std::string>{} : std::vector<std::string>{"momentum"};
  }

  bool is_shardable(std::string_view /*name*/) const override { return true; }

  void apply(const GroupUpdate& update) const override {
    // A buffer of zeros makes the first step the same as all others: momentum * 0 + gradient.
    at::_fused_sgd_(update.parameters, update.gradients, momentum_ == 0 ? std::vector<at::Tensor>{} : update.state[0],
                    update.weight_decay, momentum_, update.lr, /*dampening=*/0, nesterov_, /*maximize=*/false,
                    /*is_first_step=*/false);
  }

 private:
  double momentum_;
  bool nesterov_;
};

}  // namespace

std::shared_ptr<const UpdateRule> sgd(const OptimizerOptions& options) {
  return std::make_shared<Sgd>(options.momentum, options.nesterov);
}

}  // namespace rhea
