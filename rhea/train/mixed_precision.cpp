#include "rhea/train/mixed_precision.h"

#include "rhea/core/error.h"
#include "rhea/core/process/outcome.h"
#include "rhea/distributed/process_group.h"
#include "rhea/models/gpu_dtype.h"
#include "rhea/models/model.h"
#include "rhea/models/moe_linear.h"
#include "rhea/ops/cpu/instruction_sets.h"
#include "rhea/ops/cpu/self_check/checked_kernels.h"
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

// Returns the formats of the layers' frozen weights. int8 in backward alone keeps the gradient's cosine with fp32's above 0.999.
ops::IntegerFormats choose_formats(std::string_view name, const Model& model, at::Device device, BackwardPrecision backward) {
  using enum ops::MatmulFormat;
  const std::string_view chosen = resolve_precision(name, device);
  ops::IntegerFormats formats;
  if (chosen == "int8") {
    ops::cpu::require_kernel(kInt8, device);
  }
  if (chosen == "int16" || chosen == "int8") {
    ops::cpu::require_kernel(kInt16, device);
    formats.forward = formats.backward = chosen == "int8" ? kInt8 : kInt16;
  }
  const bool may_be_coarser = name == "auto" && backward == BackwardPrecision::kFastest;
  if (may_be_coarser && !device.is_cuda() && model.shape().dim >= ops::kLeastIntegerWidth && ops::cpu::int8_is_faster()) {
    formats.backward = kInt8;
  }
  return formats;
}

// The gradient of the logits is too uneven for int8. Routers get no integers, whose rounding would change the chosen experts.
void set_formats(Model& model, const ops::IntegerFormats& of_layers) {
  const auto of_head = of_layers.forward ? std::optional(ops::MatmulFormat::kInt16) : std::nullopt;
  for (Parameter& parameter : model.parameters()) {
    parameter.formats = {of_head, of_head};
  }
  for (Linear& linear : model.linears()) {
    linear.weight->formats = of_layers;
  }
  for (const auto& layer : moe_linears(model)) {
    for (Parameter* part : layer->parts) {
      part->formats = layer->is_stack() ? of_layers : ops::IntegerFormats();
    }
  }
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
  return ops::cpu::int16_is_faster() ? "int16" : "float32";
}

MixedPrecision::MixedPrecision(std::string_view name, Model& model, at::Device device, BackwardPrecision backward) {
  set_formats(model, choose_formats(name, model, device, backward));
  model.set_compute_dtype(choose_dtype(name, model, device));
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

ops::IntegerFormats frozen_formats(const Model& model) {
  for (const Linear& linear : model.linears()) {
    if (!linear.weight->is_trained()) {
      return linear.weight->stored_weight().formats;
    }
  }
  return {};
}

std::string precision_name(const Model& model) {
  if (const auto format = frozen_formats(model).forward) {
    return format == ops::MatmulFormat::kInt8 ? "int8" : "int16";
  }
  return std::string(c10::getDtypeNames(model.compute_dtype()).first);
}

std::string training_precision_name(const Model& model) {
  const ops::IntegerFormats formats = frozen_formats(model);
  return precision_name(model) + (formats.backward != formats.forward ? ", with int8 in backward" : "");
}

void match_integer_formats(Model& frozen, const Model& trained) {
  set_formats(frozen, frozen_formats(trained));
}

}  // namespace rhea
