// Multiplies rows by a panel with the matrix unit of Intel's server CPUs, through the oneDNN microkernels that libtorch exports.
#pragma once

#include "rhea/ops/cpu/matmul/microkernel.h"

namespace rhea::ops::cpu {

// Adds the product of words [first, first + words) to sums [rows, kPanelColumns]. The sums are fp32 in bf16, and int32 in int8.
void add_in_amx(MatmulFormat format, const PanelProduct& product, std::int64_t first, std::int64_t words, const RowSums& sums);

}  // namespace rhea::ops::cpu
