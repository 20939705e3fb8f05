// Linear layers that train in int8 (ops/cpu/int8/int8_gemm.h) where their weights would be multiplied in int16. The head and all
// evaluation stay in int16. So do quantized experts: each has few tokens, and their blocks are packed to int16 much faster.
#pragma once

#include "rhea/ops/fused_linear.h"

namespace rhea {

class Model;
struct Linear;

// Uses Linear::replacement, and leaves alone the layers that have another one.
void set_int8_training(Model& model, bool enabled);

bool trains_in_int8(const Model& model);

// Tells whether the next call of the layer is in int8.
bool runs_in_int8(const Linear& linear);

// Tells whether the layer has a replacement that changes more than its precision in training.
bool is_replaced(const Linear& linear);

ops::Projection projection_of(const Linear& linear);

}  // namespace rhea
