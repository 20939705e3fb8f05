// The CPU kernel of adamw_step.h. It has no tensors, because it is compiled once per instruction set.
#pragma once

#include "rhea/ops/adamw/adamw_step.h"

namespace rhea::ops::cpu {

struct AdamWMatrix {
  void* weight = nullptr;
  const void* gradient = nullptr;
  void* first = nullptr;
  void* second = nullptr;
  float* first_scales = nullptr;  // null: the moments are fp32
  float* second_scales = nullptr;
  std::int64_t columns = 0;
  bool is_bfloat16 = false;
};

// Updates the rows [begin, end).
void adamw_rows(const AdamWMatrix& matrix, const AdamWStep& step, std::int64_t begin, std::int64_t end);

}  // namespace rhea::ops::cpu
