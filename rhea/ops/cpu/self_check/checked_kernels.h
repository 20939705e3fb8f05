// Chooses the matmul kernels of this CPU. Each is first compared with a plain loop (sample_products.h), once per process. One
// that differs gets a warning, and the next best takes its place. Any thread may call these functions, also within a task.
#pragma once

namespace rhea::ops::cpu {

class TileKernel;  // matmul/tiled_gemm.h

// What the check of an integer kernel found. A form that this CPU lacks does not fail.
struct IntegerCheck {
  bool failed = false;      // in its plain form, so the kernel must not be used
  bool allows_vnni = true;  // the plain form gives the same bits
};

IntegerCheck int16_check();
IntegerCheck int8_check();
IntegerCheck quantized_check();

// Tells whether the CPU has AVX512-BF16, and multiplies correctly with it.
bool uses_bfloat16_instructions();

// These return the kernel for fp32 or bf16 activations, or null if ATen is to multiply.
const TileKernel* checked_float32_tiles();
const TileKernel* checked_bfloat16_tiles();

// Runs all checks now instead of on first use, so that their warnings come at the start of a run.
void check_matmul_kernels();

}  // namespace rhea::ops::cpu
