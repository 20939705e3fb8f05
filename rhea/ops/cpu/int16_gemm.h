// Matmuls of fp32 activations with a frozen weight in int16, forward and backward. Both operands are quantized at each call
// (int16_kernels.h), so there is no second copy of the weight. The relative error is about 1.5e-4, a tenth of bf16's.
#pragma once

#include <c10/core/Device.h>

#include <string_view>

namespace rhea::ops::cpu {

class TileKernel;  // matmul/tiled_gemm.h

// Whether this CPU has the kernels, and they pass the self-check.
bool has_int16_gemm();

// Throws on a GPU, and unless has_int16_gemm(). The message begins with `request`, such as "the dtype int16".
void require_int16_gemm(c10::Device device, std::string_view request);

// Whether they are faster than fp32 here. Decided from the CPU's features, never by timing, so that runs are reproducible.
bool int16_gemm_is_faster();

// Returns the kernel. `a` has contiguous rows, and is fp32, as are the low-rank term and the result.
const TileKernel& int16_tiles();

// Returns either form of the kernel, for the self-check.
const TileKernel& unchecked_int16_tiles(bool allows_vnni);

}  // namespace rhea::ops::cpu
