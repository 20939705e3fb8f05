// Matmuls for inference. The weight is read as it is stored and converted in registers, without packing.
// Activations stay fp32 for plain weights, and are rounded to int16 for quantized ones (relative error 2e-5).
#pragma once

#include "rhea/ops/fused_linear.h"

#include <ATen/core/Tensor.h>

namespace rhea::ops::cpu {

// Whether thin_gemm() is the faster path for x [m, in] and the weight [out, in]: on the CPU, not fp64, and m is small enough.
// Outside is_inference() the limit is 16 rows.
bool is_thin(const at::Tensor& x, const Weight& weight);

// Whether both are bf16 and go to the packed GEMM instead, which is twice as fast and as independent of the batch.
bool has_bfloat16_kernel(const at::Tensor& x, const Weight& weight);

// x W^T in fp32, [m, out]. Each row is bitwise independent of the other rows, of m and of the number of threads.
at::Tensor thin_gemm(const at::Tensor& x, const Weight& weight);

// The same for several projections and their adapters, in one parallel region. Biases are not added.
std::vector<at::Tensor> thin_gemms(const at::Tensor& x, std::span<const Projection> projections);

}  // namespace rhea::ops::cpu
