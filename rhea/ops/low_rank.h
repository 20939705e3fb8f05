// The addition to a linear layer that LoRA trains (Hu et al. 2021): y = x W^T + scale (x down^T) up^T.
#pragma once

#include "rhea/ops/dropout.h"

#include <ATen/core/Tensor.h>

#include <memory>

namespace rhea::ops {

class Magnitude;  // magnitude.h

struct LowRank {
  at::Tensor down;  // [rank, in] fp32
  at::Tensor up;    // [out, rank] fp32
  double scale = 1;
  Dropout dropout = {};                                  // of x, in this addition alone
  std::shared_ptr<const Magnitude> magnitude = nullptr;  // DoRA: rescales the rows of W + scale up down; null: plain LoRA
};

}  // namespace rhea::ops
