// The matrix of a linear layer, an embedding table or a head, as products read it: a tensor, or the blocks of quantised numbers
// of a GGUF file, which stay as they are in memory and are unpacked inside the product.
#pragma once

#include "rhea/core/ggml_type.h"
#include "rhea/ops/cpu/weight_kernels.h"
#include "rhea/ops/matmul_format.h"

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

namespace rhea::ops {

class PanelCache;  // panel_cache.h

// Trainable replacements for a few rows of a frozen embedding matrix or head.
struct TokenRows {
  at::Tensor ids;     // [n] int64, distinct
  at::Tensor values;  // [n, in] fp32
};

struct Weight {
  at::Tensor tensor;                            // [out, in] of a floating dtype; of quantised blocks: [out, bytes of a row] uint8
  std::optional<GgmlType> blocks;               // what the bytes are; none: `tensor` is the matrix itself
  std::shared_ptr<const TokenRows> token_rows;  // applied by embedding() and linear_cross_entropy(); null: none
  double logit_softcap = 0;                     // of a head, applied by the losses (softcap.h); 0: none
  IntegerFormats formats;                       // of its matmuls on a CPU
  std::shared_ptr<PanelCache> panels;           // null: it is packed at each matmul

  Weight() = default;
  // NOLINTNEXTLINE(google-explicit-constructor): models pass tensors
  Weight(at::Tensor matrix, std::optional<GgmlType> type = {}) : tensor(std::move(matrix)), blocks(type) {}

  // Returns the same weight with another tensor, such as a view of this one.
  Weight with(at::Tensor other) const {
    Weight weight = *this;
    weight.tensor = std::move(other);
    return weight;
  }
  // The same weight without autograd history.
  Weight detached() const { return with(tensor.detach()); }

  std::int64_t rows() const { return tensor.size(0); }
  std::int64_t columns() const;

  // The matrix itself, or its blocks unpacked into a new tensor of `dtype`.
  at::Tensor unpacked(at::ScalarType dtype) const;
  // The same for the rows that `ids` [n] int64 names.
  at::Tensor unpacked_rows(const at::Tensor& ids, at::ScalarType dtype) const;
  // A part of the matrix that begins at `row` and `column`, a multiple of 32, into `to`: contiguous, fp32 or bf16. Needs kernels.
  void unpack(std::int64_t row, std::int64_t column, const at::Tensor& to) const;

  // Whether cpu/weight_kernels.h reads it: on the CPU, with contiguous rows, and not fp64.
  bool has_kernels() const;
  GgmlType type() const;  // of what has kernels
  cpu::WeightRows cpu_rows() const;
};

}  // namespace rhea::ops
