// Deprecated declarations of rhea/optim/clip.h, which includes this header.
#pragma once

#include "rhea/optim/clip.h"

namespace rhea {

[[deprecated("use total_norm() and clip_(gradients, max_norm, norm)")]]
inline at::Tensor clip_(at::TensorList gradients, double max_norm) {
  at::Tensor norm = total_norm(gradients);
  clip_(gradients, max_norm, norm.item<double>());
  return norm;
}

}  // namespace rhea
