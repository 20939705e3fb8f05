// AdamW for matrices in bf16, or with 8-bit moments (after Dettmers et al., "8-bit optimizers via block-wise quantization",
// 2022). rhea/ops/adamw/adamw_step.h describes the format and the rounding.
//
// With bf16 gradients, each microbatch's gradient and each partial sum is rounded, so batch splits and layouts agree less
// closely. The tests allow 0.5 % in the loss and the gradient norm; 64 microbatches differed from one by 0.1 %. Norms and biases
// stay fp32, and a bf16 model/ rounds their small updates away unless result.dtype is float32.
#include "rhea/core/random.h"
#include "rhea/ops/adamw/adamw_steps.h"
#include "rhea/optim/optimizer.h"

#include <ATen/ops/zeros.h>

#include <cmath>

namespace rhea {
namespace {

class CompactAdamW final : public UpdateRule {
 public:
  explicit CompactAdamW(const OptimizerOptions& options) : options_(options), is_8bit_(options.name == "AdamW8bit") {}

  [[nodiscard]] std::vector<std::string> state_names() const override {
    if (is_8bit_) {
      return {"exp_avg_code", "exp_avg_sq_code", "exp_avg_scale", "exp_avg_sq_scale"};
    }
    return {"exp_avg", "exp_avg_sq"};
  }

  [[nodiscard]] std::vector<at::Tensor> initial_state(const at::Tensor& parameter) const override {
    if (!is_8bit_) {
      return UpdateRule::initial_state(parameter);
    }
    std::vector<std::int64_t> blocks = parameter.sizes().vec();
    blocks.back() = (blocks.back() + ops::kMomentBlock - 1) / ops::kMomentBlock;
    const auto zeros = [&](at::IntArrayRef shape, at::ScalarType dtype) {
      return at::zeros(shape, at::TensorOptions(dtype).device(parameter.device()));
    };
    return {zeros(parameter.sizes(), at::kChar), zeros(parameter.sizes(), at::kByte), zeros(blocks, at::kFloat),
            zeros(blocks, at::kFloat)};
  }

  [[nodiscard]] bool rounds_stochastically() const override { return true; }
  [[nodiscard]] bool is_shardable(std::string_view /*name*/) const override { return true; }
  [[nodiscard]] bool is_per_parameter(std::string_view /*name*/) const override { return true; }

  void apply(const GroupUpdate& update) const override {
    const auto count = update.step.item<double>();
    ops::AdamWStep step{.beta1 = static_cast<float>(options_.beta1),
                        .beta2 = static_cast<float>(options_.beta2),
                        .first_gain = static_cast<float>(1 - options_.beta1),
                        .second_gain = static_cast<float>(1 - options_.beta2),
                        .eps = static_cast<float>(options_.eps),
                        .shrink = static_cast<float>(1 - (update.lr * update.weight_decay)),
                        .step_size = static_cast<float>(update.lr / (1 - std::pow(options_.beta1, count))),
                        .root_correction = static_cast<float>(1 / std::sqrt(1 - std::pow(options_.beta2, count)))};
    const at::Tensor none;
    std::vector<ops::AdamWUpdate> updates;
    for (std::size_t i = 0; i < update.parameters.size(); ++i) {
      step.key = stream_key(static_cast<std::uint64_t>(count), update.names[i]);
      step.index = update.indices.at(i);
      const ops::AdamWTensors tensors{.weight = update.parameters[i],
                                      .gradient = update.gradients[i],
                                      .first = update.state[0][i],
                                      .second = update.state[1][i],
                                      .first_scales = is_8bit_ ? update.state[2][i] : none,
                                      .second_scales = is_8bit_ ? update.state[3][i] : none};
      updates.push_back({.tensors = tensors, .step = step});
    }
    ops::adamw_steps(updates);
  }

 private:
  OptimizerOptions options_;
  bool is_8bit_;
};

}  // namespace

std::shared_ptr<const UpdateRule> compact_adamw(const OptimizerOptions& options) {
  return std::make_shared<CompactAdamW>(options);
}

}  // namespace rhea
