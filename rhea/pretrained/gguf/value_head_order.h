// The orders in which files have the heads of a gated delta net.
#pragma once

#include "rhea/models/model_args.h"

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
  // Returns `count` of the rows that apply() would make `values` of.
  [[nodiscard]] at::Tensor rows_before(const at::Tensor& values, std::int64_t first, std::int64_t count) const {
    return values.index_select(0, index.argsort().narrow(0, first, count));
  }
};

// Returns what puts a parameter or linear layer of a model with these heads into tiled order, or into grouped order: see
// ops::DeltaHeads::tiled.
IndexOrder value_head_order(std::string_view name, const ops::DeltaHeads& heads, bool to_tiled);

// A file may fuse in_proj_qkv with in_proj_z, and in_proj_b with in_proj_a, so that all rows of a key head are adjacent. Returns
// what makes such a tensor or module of the two parameters, one below the other. For any other, it is the identity.
IndexOrder fused_head_order(std::string_view name_in_file, const ModelArgs& args);

}  // namespace rhea
