// Mixed precision as one value that the steps share: the precision of activations, and the scale that keeps fp16
// gradients from vanishing. The weights keep Parameter::trained_dtype.
#pragma once

#include "rhea/ops/matmul_format.h"
#include "rhea/optim/loss_scale.h"

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

class Model;
class ProcessGroup;

// Whether "auto" may multiply frozen layers in int8 in the backward pass alone. That is too coarse for a loss whose gradient is a
// small difference of large ones, such as DPO's.
enum class BackwardPrecision : std::uint8_t { kFastest, kAsForward };

class MixedPrecision {
 public:
  // "float32", "bfloat16", "float16", "int16", "int8" or "auto" (UsageError else); only float16 scales the loss. Sets the model's
  // compute dtype. int16 and int8 are float32 with integer matmuls for frozen weights, on CPUs only. auto goes by the device.
  // The model may still be on the meta device; `device` is where it will compute.
  // Without a loss scale all functions below are no-ops.
  MixedPrecision(std::string_view name, Model& model, at::Device device,
                 BackwardPrecision backward = BackwardPrecision::kFastest);

  // loss times the scale
  at::Tensor scale(const at::Tensor& loss) const;
  // Divides the gradients by the scale and remembers whether one was not finite, on any of the ranks.
  void unscale(const std::vector<at::Tensor>& gradients, ProcessGroup& ranks);
  // Whether the last unscale() met a gradient that was not finite: this step must not update.
  bool found_overflow() const;
  // Once a step after unscale(): grows the scale, or shrinks it after an overflow.
  void update();

  // What a checkpoint keeps; empty without a loss scale.
  std::optional<LossScaleState> state() const;
  void load_state(const LossScaleState& state);

 private:
  std::optional<LossScaler> scaler_;
  at::Tensor overflow_;
};

// Returns what "auto" means on the device (for the meta device, on this CPU), and any other name unchanged.
// On a GPU without bf16 that is float32; MixedPrecision knows the model, and may take float16. "default" is as in eval.dtype.
std::string_view resolve_precision(std::string_view name, at::Device device);

// Gives a model on the meta device the compute dtype that it would have on `device`, which need not exist.
void plan_precision(std::string_view name, Model& shapes, at::Device device);

// Returns the formats of the frozen layers; none if all are trained.
ops::IntegerFormats frozen_formats(const Model& model);

// Returns the value of training.mixed_precision_param that is in effect. The second also names a coarser backward pass.
std::string precision_name(const Model& model);
std::string training_precision_name(const Model& model);

// Makes a frozen model round as `trained` does, so that the two can be compared.
void match_integer_formats(Model& frozen, const Model& trained);

}  // namespace rhea
