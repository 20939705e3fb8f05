// Replaces a model's weights by the blocks that its GGUF export will hold. An adapter is merged, and the model ends up frozen.
#pragma once

#include "rhea/models/model.h"
#include "rhea/pretrained/gguf/tensor_types.h"

#include <functional>

namespace rhea {

// Returns the blocks of a matrix or a stack of matrices, on its device, with each weight rounded to its nearest level.
at::Tensor quantize_matrix(const ops::Weight& weight, GgmlType type);

// Quantizes every weight in that way.
void quantize_model(Model& model, const TensorTypes& types);

// Does so for a model from a quantization-aware run, and nothing for others.
void quantize_as_trained(Model& model, const Pretrained& source);

// Quantizes the linear layers and experts with GPTQ, on the CPU and one block of the model at a time: each is calibrated on the
// inputs that the quantized layers before it give. Tables are rounded to nearest, and layers of 8 bits or more are left to
// save_gguf(). on_progress gets the fraction that is done.
void calibrate_model(Model& model, const TensorTypes& types, const ModelInputs& inputs,
                     const std::function<void(double)>& on_progress);

}  // namespace rhea
