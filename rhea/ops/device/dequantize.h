// Dequantizes GGUF blocks with ATen ops, so that quantized weights stay quantized in a GPU's memory.
#pragma once

#include "rhea/core/ggml_type.h"

#include <ATen/core/Tensor.h>

namespace rhea::ops {

// Writes the values of `rows` [n, bytes of a row] uint8 into `to` [n, columns], of any floating dtype and on the same device.
void dequantize_into(const at::Tensor& to, const at::Tensor& rows, GgmlType type);

}  // namespace rhea::ops
