// What recurrent layers (short convolutions, gated delta nets) keep of a sequence during inference, in place of keys and values.
// Unlike a KV cache, it cannot go back to an earlier token.
#pragma once

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <map>

namespace rhea {

struct RecurrentState {
  std::int64_t length = 0;                          // tokens that it has seen
  std::map<std::int64_t, at::Tensor> tensors = {};  // by a key that the model chooses

  // Prepares for the tokens from `position` on. Position 0 starts a new sequence. Throws Error if they do not follow the state.
  void advance(std::int64_t position, std::int64_t tokens);
  // Returns a deep copy: a pass updates the tensors in place.
  [[nodiscard]] RecurrentState clone() const;
};

// The tokens of a forward pass that continue one sequence.
struct RecurrentSegment {
  std::int64_t first = 0, tokens = 0;  // in the flattened batch
  RecurrentState* state = nullptr;
};

}  // namespace rhea
