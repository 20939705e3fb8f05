#include "rhea/train/objectives/idle_rank.h"

#include "rhea/core/error.h"
#include "rhea/core/process/outcome.h"
#include "rhea/distributed/torch_error.h"
#include "rhea/models/model.h"
#include "rhea/parallel/layout.h"
#include "rhea/train/objectives/batch_loss.h"

#include <c10/util/ScopeExit.h>
#include <torch/csrc/autograd/function.h>

#include <limits>
#include <memory>

namespace rhea {
namespace {

at::Tensor zero_for_nan(const at::Tensor& values) {
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  return values.defined() ? values.nan_to_num(0, kInfinity, -kInfinity) : values;
}

struct ZeroForNanGradient : torch::autograd::FunctionPreHook {
  torch::autograd::variable_list operator()(const torch::autograd::variable_list& gradients) override {
    return {zero_for_nan(gradients.front())};
  }
};

}  // namespace

std::optional<ObjectiveSums> evaluate_idly(const Objective& objective, const Layout& layout,
                                           const std::function<ObjectiveSums()>& evaluate) {
  try {
    ObjectiveSums sums = evaluate();
    sums.loss = zero_for_nan(sums.loss);
    for (at::Tensor& metric : sums.metrics) {
      metric = zero_for_nan(metric);
    }
    return sums;
  } catch (const std::exception& error) {
    const auto* own = dynamic_cast<const Error*>(&error);
    if (layout.is_sharded() || batch_loss_of(objective) != nullptr || (own != nullptr && own->status() == kExitPeerLost)) {
      throw;
    }
    warn_about("recipe",
               "the objective fails on a microbatch without examples, so this rank skips it, and any collectives in it: {}",
               reason_of(error));
    return std::nullopt;
  }
}

void backward_idly(const at::Tensor& loss, const Model& model) {
  std::vector<c10::intrusive_ptr<torch::autograd::Node>> accumulators;
  const auto unhook = c10::make_scope_exit([&accumulators] {
    for (const auto& accumulator : accumulators) {
      accumulator->pre_hooks().pop_back();
    }
  });
  for (const Parameter& parameter : model.parameters()) {
    if (auto accumulator = torch::autograd::impl::try_get_grad_accumulator(parameter.tensor)) {
      accumulator->add_pre_hook(std::make_unique<ZeroForNanGradient>());
      accumulators.push_back(std::move(accumulator));
    }
  }
  loss.backward();
}

}  // namespace rhea
