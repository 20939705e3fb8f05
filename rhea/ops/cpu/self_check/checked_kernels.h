// Chooses the matmul kernels of this CPU. Each is first compared with a plain loop (sample_products.h), once per process. One
// that differs gets a warning, and a plainer one takes its place. Any thread may call these functions, also within a task.
#pragma once

#include "rhea/ops/matmul_format.h"

#include <c10/core/Device.h>

namespace rhea::ops::cpu {

struct GemmKernel;  // matmul/microkernel.h

// Returns the fastest kernel of a format that passes, or null if there is none.
const GemmKernel* checked_kernel(MatmulFormat format);

// Throws UsageError on a device without a kernel for int16 or int8, and Error if the kernel fails.
void require_kernel(MatmulFormat format, c10::Device device);

// These tell whether int16 is faster than fp32 here, and int8 faster than any other format. They go by the CPU's features, never
// by timing, so that runs are reproducible.
bool int16_is_faster();
bool int8_is_faster();

// What the check of quantized_kernels.h found. A form that this CPU lacks does not fail.
struct QuantizedCheck {
  bool failed = false;      // in its plain form, so the kernels must not be used
  bool allows_vnni = true;  // the plain form gives the same bits
};

QuantizedCheck quantized_check();

// Tells whether the CPU has AVX512-BF16, and multiplies correctly with it.
bool uses_bfloat16_instructions();

// Runs all checks now instead of on first use, so that their warnings come at the start of a run.
void check_matmul_kernels();

}  // namespace rhea::ops::cpu
