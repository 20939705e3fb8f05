#include "rhea/models/recurrent_state.h"

#include "rhea/core/error.h"

namespace rhea {

void RecurrentState::advance(std::int64_t position, std::int64_t tokens) {
  if (position == 0) {
    tensors.clear();
  } else if (position != length) {
    fail("a model with recurrent layers has seen {} tokens and cannot continue at token {}: start again from token 0", length,
         position);
  }
  length = position + tokens;
}

RecurrentState RecurrentState::clone() const {
  RecurrentState copy = *this;
  for (auto& [key, tensor] : copy.tensors) {
    tensor = tensor.clone();
  }
  return copy;
}

}  // namespace rhea
