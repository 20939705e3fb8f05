// Soft capping of logits (Gemma): x becomes cap tanh(x / cap).
#pragma once

#include <ATen/core/Tensor.h>

namespace rhea::ops {

// Caps logits without history in place. Returns the derivative at each of them, or an undefined tensor if cap is 0: no cap.
inline at::Tensor softcap_in_place(const at::Tensor& logits, double cap) {
  if (cap == 0) {
    return {};
  }
  at::Tensor slope = logits.div_(cap).tanh_().square().neg_().add_(1);
  logits.mul_(cap);
  return slope;
}

}  // namespace rhea::ops
