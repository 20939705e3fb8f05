// Dequantizes GGUF blocks on any device, so that quantized weights stay quantized in a GPU's memory.
#pragma once

#include "rhea/core/ggml_type.h"

#include <ATen/core/Tensor.h>

namespace rhea::ops {

// Returns the values [n, columns] of `rows` [n, bytes of a row] uint8, rounded once to a floating dtype.
at::Tensor dequantize_rows(const at::Tensor& rows, GgmlType type, at::ScalarType dtype);

}  // namespace rhea::ops
