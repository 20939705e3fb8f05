// Matmuls of fp32 activations with a frozen weight in int8. Each 64 values of the inner dimension are multiplied by a Hadamard
// matrix in both operands, which keeps the product and spreads outliers. Each token and each column of the weight has a scale per
// block of at most 256 values, so a token's result does not depend on the others. The relative error is about 1.5%.
#pragma once

#include <c10/core/Device.h>

namespace rhea::ops::cpu {

class TileKernel;  // matmul/tiled_gemm.h

// Tells whether this CPU has the kernels, and they pass the self-check, as do those for int16, in which the head is multiplied.
bool has_int8_gemm();

// Throws UsageError on a GPU, and on a CPU without the kernels. Throws Error if they fail the self-check.
void require_int8_gemm(c10::Device device);

// The activations, the low-rank term and the result are fp32.
const TileKernel& int8_tiles();

// Returns either form of the kernel, for the self-check.
const TileKernel& unchecked_int8_tiles(bool allows_vnni);

}  // namespace rhea::ops::cpu
