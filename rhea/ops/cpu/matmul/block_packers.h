// Packs ggml's quantized blocks to int16 without converting them to floats: a group's integers are multiplied by its scale in
// fixed point. The norm that a step must bound (quantize_rows.h) is bounded from the scales alone, which doubles the rounding
// error. That stays far below the blocks' own.
#pragma once

#include "rhea/ops/cpu/matmul/packing.h"

namespace rhea::ops::cpu {

// Does what pack_panel() does. Returns false, and does nothing, unless b is quantized and both its sides are multiples of 32.
bool pack_quantized_blocks(const InnerPart& part, const MatrixView& b, std::int64_t column, std::int64_t columns, Word* out);

}  // namespace rhea::ops::cpu
