#include "rhea/optim/loss_scale.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/_amp_foreach_non_finite_check_and_unscale.h>
#include <ATen/ops/_amp_update_scale.h>
#include <ATen/ops/full.h>
#include <ATen/ops/zeros.h>
#include <c10/core/GradMode.h>

#include <cmath>

#include "rhea/core/error.h"

namespace rhea {

LossScaler::LossScaler(const LossScaleOptions& options, at::Device device) : options_(options) {
  scale_ = at::full({1}, options.initial, at::TensorOptions(device).dtype(at::kFloat));
  tracker_ = at::zeros({1}, at::TensorOptions(device).dtype(at::kInt));
}

at::Tensor LossScaler::scale(const at::Tensor& loss) const {
  return loss * scale_.reshape({});
}

at::Tensor LossScaler::unscale_(at::TensorList gradients) const {
  const c10::AutoGradMode no_grad(false);
  at::Tensor overflow = at::zeros({1}, scale_.options());
  if (!gradients.empty()) {
    // In double first: the reciprocal of any scale is then rounded once.
    at::_amp_foreach_non_finite_check_and_unscale_(gradients, overflow, scale_.to(at::kDouble).reciprocal().to(at::kFloat));
  }
  return overflow;
}

void LossScaler::update(const at::Tensor& overflow) {
  at::_amp_update_scale_(scale_, tracker_, overflow, options_.growth, options_.backoff, options_.growth_interval);
}

LossScaleState LossScaler::state() const {
  return {.scale = scale_.item<float>(), .steps_since_change = tracker_.item<std::int32_t>()};
}

void LossScaler::load_state(const LossScaleState& state) {
  if (!(state.scale > 0 && std::isfinite(state.scale)) || state.steps_since_change < 0) {
    fail("the saved loss scale is corrupt: expected a scale above 0 and a count of steps, found {} and {}", state.scale,
         state.steps_since_change);
  }
  scale_.fill_(state.scale);
  tracker_.fill_(state.steps_since_change);
}

}  // namespace rhea
