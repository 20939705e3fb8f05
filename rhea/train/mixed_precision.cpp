#include "rhea/train/mixed_precision.h"

#include "rhea/core/error.h"
#include "rhea/core/process/outcome.h"
#include "rhea/distributed/process_group.h"
#include "rhea/models/blocks/int8_layer.h"
#include "rhea/models/gpu_dtype.h"
#include "rhea/models/model.h"
#include "rhea/ops/cpu/instruction_sets.h"
#include "rhea/ops/cpu/int16_gemm.h"
#include "rhea/ops/cpu/int8/int8_gemm.h"
#include "rhea/ops/device/capabilities.h"
#include "rhea/ops/device/host_copy.h"

#include <algorithm>

namespace rhea {
namespace {

at::ScalarType dtype_of(std::string_view name) {
  if (name == "float32" || name == "int16" || name == "int8") {
    return at::kFloat;
  }
  if (name == "bfloat16") {
    return at::kBFloat16;
  }
  if (name == "float16") {
    return at::kHalf;
  }
  fail_usage("training.mixed_precision_param = \"{}\": expected float32, bfloat16, float16, int16, int8 or auto", name);
}

at::ScalarType choose_dtype(std::string_view name, const Model& model, at::Device device) {
  if (!device.is_cuda()) {
    return dtype_of(resolve_precision(name, device));
  }
  const at::ScalarType fastest = gpu_dtype(model.shape(), device);
  if (name == "auto" || name == "default") {
    // ATen cannot unscale bf16 gradients.
    const bool trains_bfloat16 = std::ranges::count(model.parameters(), at::kBFloat16, &Parameter::trained_dtype) > 0;
    return fastest == at::kHalf && trains_bfloat16 ? at::kFloat : fastest;
  }
  if (name == "bfloat16" && fastest != at::kBFloat16) {
    warn_about("settings", "this GPU has no bfloat16 tensor cores: the precision \"auto\" avoids their slow emulation");
  }
  return dtype_of(name);
}

}  // namespace

std::string_view resolve_precision(std::string_view name, at::Device device) {
  if (name == "default") {
    name = device.is_cuda() ? "auto" : "float32";
  }
  if (name != "auto") {
    return name;
  }
  if (device.is_cuda()) {  // `rhea validate` also plans for GPUs that are not here
    return ops::gpu_count() == 0 || ops::has_fp32_output_matmul(device, at::kBFloat16) ? "bfloat16" : "float32";
  }
  if (ops::cpu::multiplies_bfloat16()) {
    return "bfloat16";
  }
  return ops::cpu::int16_gemm_is_faster() ? "int16" : "float32";
}

MixedPrecision::MixedPrecision(std::string_view name, Model& model, at::Device device) {
  const std::string_view chosen = resolve_precision(name, device);
  if (chosen == "int16") {
    ops::cpu::require_int16_gemm(device, "training.mixed_precision_param=int16");
  }
  if (chosen == "int8") {
    ops::cpu::require_int8_gemm(device);
  }
  set_int8_training(model, chosen == "int8");
  model.set_compute_dtype(choose_dtype(name, model, device));
  for (Parameter& parameter : model.parameters()) {
    parameter.int16_matmuls = chosen == "int16" || chosen == "int8";
  }
  if (model.compute_dtype() == at::kHalf) {
    scaler_.emplace(LossScaleOptions{}, device);
  }
}

at::Tensor MixedPrecision::scale(const at::Tensor& loss) const {
  return scaler_ ? scaler_->scale(loss) : loss;
}

void MixedPrecision::unscale(const std::vector<at::Tensor>& gradients, ProcessGroup& ranks) {
  if (scaler_) {
    overflow_ = scaler_->unscale_(gradients);
    ranks.all_reduce(overflow_, ReduceOp::kMax);
    overflow_ = ops::with_host_copy(overflow_);  // arrives with the loss
  }
}

bool MixedPrecision::found_overflow() const {
  return overflow_.defined() && ops::on_host(overflow_).item<float>() != 0.0F;
}

void MixedPrecision::update() {
  if (scaler_ && overflow_.defined()) {
    scaler_->update(overflow_);
    overflow_.reset();
  }
}

std::optional<LossScaleState> MixedPrecision::state() const {
  return scaler_ ? std::optional(scaler_->state()) : std::nullopt;
}

void MixedPrecision::load_state(const LossScaleState& state) {
  if (scaler_) {
    scaler_->load_state(state);
  }
}

void plan_precision(std::string_view name, Model& shapes, at::Device device) {
  const MixedPrecision precision(name, shapes, at::kMeta);
  if (device.is_cuda() && name == "auto") {
    shapes.set_compute_dtype(gpu_dtype(shapes.shape(), device));
  }
}

bool uses_int16_matmuls(const Model& model) {
  return std::ranges::any_of(model.parameters(),
                             [](const Parameter& parameter) { return parameter.stored_weight().int16_matmuls; });
}

std::string precision_name(const Model& model) {
  if (uses_int16_matmuls(model)) {
    return trains_in_int8(model) ? "int8" : "int16";
  }
  return std::string(c10::getDtypeNames(model.compute_dtype()).first);
}

void match_int16_matmuls(Model& frozen, const Model& trained) {
  const bool uses_int16 = uses_int16_matmuls(trained);
  for (Parameter& parameter : frozen.parameters()) {
    parameter.int16_matmuls = uses_int16;
  }
}

}  // namespace rhea
