#include "rhea/optim/expert_bias.h"

#include <ATen/TensorOperators.h>

namespace rhea {
namespace {

class ExpertBiasRule final : public UpdateRule {
 public:
  explicit ExpertBiasRule(double rate) : rate_(rate) {}

  [[nodiscard]] std::vector<std::string> state_names() const override { return {}; }

  void apply(const GroupUpdate& update) const override {
    for (std::size_t i = 0; i < update.parameters.size(); ++i) {
      const at::Tensor signs = update.gradients[i].sign();
      update.parameters[i].sub_((signs - signs.mean()) * rate_);
    }
  }

 private:
  double rate_;
};

}  // namespace

bool is_balancing_bias(const NamedTensor& parameter) {
  return parameter.name.ends_with(".moe.choice.bias");
}

bool is_expert_bias_rule(const UpdateRule& rule) {
  return dynamic_cast<const ExpertBiasRule*>(&rule) != nullptr;
}

std::shared_ptr<const UpdateRule> expert_bias_rule(double rate) {
  return std::make_shared<ExpertBiasRule>(rate);
}

}  // namespace rhea
