// Converts the parameters of a gated delta net between the two orders of its value heads: see ops::DeltaHeads::tiled.
#pragma once

#include "rhea/ops/recurrent/delta_heads.h"

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <string_view>

namespace rhea {

struct IndexOrder {
  std::int64_t dim = 0;
  at::Tensor index = {};  // undefined: the identity

  [[nodiscard]] at::Tensor apply(const at::Tensor& values) const {
    return index.defined() ? values.index_select(dim, index.to(values.device())) : values;
  }
};

// Returns what puts a parameter or linear layer of a model with these heads into tiled order, or into grouped order.
IndexOrder value_head_order(std::string_view name, const ops::DeltaHeads& heads, bool to_tiled);

}  // namespace rhea
