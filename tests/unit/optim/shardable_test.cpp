#include "rhea/core/error.h"
#include "rhea/optim/optimizer.h"

#include <ATen/ops/ones.h>
#include <gtest/gtest.h>

namespace rhea {
namespace {

// Steps along the sign of the gradient, or along the gradient divided by its norm.
class UnitStep : public UpdateRule {
 public:
  explicit UnitStep(bool by_norm) : by_norm_(by_norm) {}
  std::vector<std::string> state_names() const override { return {}; }
  void apply(const GroupUpdate& update) const override {
    const at::Tensor& gradient = update.gradients.front();
    update.parameters.front().sub_(by_norm_ ? gradient.div(gradient.norm()) : gradient.sign(), update.lr);
  }

 private:
  bool by_norm_;
};

Optimizer unit_step_optimizer(bool by_norm) {
  const ParameterGroup group{.rule = std::make_shared<UnitStep>(by_norm), .parameters = {{"w", at::ones({2, 2})}}};
  return Optimizer(std::vector{group});
}

TEST(Shardable, OnlyElementwiseRulesMayUpdateShards) {
  EXPECT_NO_THROW(unit_step_optimizer(false).require_shardable({"w"}));
  EXPECT_NO_THROW(unit_step_optimizer(true).require_shardable({"other"}));
  EXPECT_THROW(unit_step_optimizer(true).require_shardable({"w"}), UsageError);
}

}  // namespace
}  // namespace rhea
