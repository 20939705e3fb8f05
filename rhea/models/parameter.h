// Parameters: named leaf tensors with a global shape and a rule for their first values.
//
// First values come from the counter-based generator keyed by (seed, name, element index): the same on any number of
// ranks, in any sharding, on CPU and GPU.
#pragma once

#include "rhea/ops/weight.h"

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

struct Initializer {
  enum class Kind { kZeros, kOnes, kNormal, kTruncatedNormal, kUniform };
  Kind kind = Kind::kZeros;
  double std = 0.0;
  double bound = 0.0;  // kTruncatedNormal: cut at +- bound * std; kUniform: drawn from [-bound, bound)

  static Initializer zeros() { return {Kind::kZeros}; }
  static Initializer ones() { return {Kind::kOnes}; }
  static Initializer normal(double std) { return {Kind::kNormal, std}; }
  static Initializer truncated_normal(double std, double bound) { return {Kind::kTruncatedNormal, std, bound}; }
  static Initializer uniform(double bound) { return {Kind::kUniform, 0.0, bound}; }
};

// Ends the name of the parameter that holds the trainable rows of a frozen matrix.
inline constexpr std::string_view kTokenRowsSuffix = ".token_rows";

struct Parameter {
  std::string name;  // "layers.0.attention.wq.weight"
  std::vector<std::int64_t> shape;
  Initializer initializer;
  // On the meta device until it has values. What is trained is an fp32 leaf that requires grad; a frozen weight has any floating
  // dtype, or is the blocks of quantised numbers that `blocks` names.
  at::Tensor tensor;
  std::optional<GgmlType> blocks = {};
  // Where it is trained and only some rows are kept here (rhea/parallel): these, fp32, and the first of them. `tensor` then has
  // memory only while the model computes with it.
  at::Tensor shard = {};
  std::int64_t first_row = 0;
  std::shared_ptr<const ops::TokenRows> token_rows = {};  // set by rhea/peft/trainable_tokens.h
  bool int16_matmuls = false;                             // applies while it is frozen; set by MixedPrecision

  bool is_trained() const { return tensor.requires_grad(); }
  bool is_sharded() const { return is_trained() && shard.defined(); }
  // What lasts from step to step: the optimizer updates it, and checkpoints hold it.
  const at::Tensor& kept() const { return is_sharded() ? shard : tensor; }
  std::int64_t numel() const;  // of the shape
  ops::Weight weight() const { return {tensor, blocks, token_rows, int16_matmuls && !is_trained()}; }
};

// Allocates what is kept of the parameter on the device with its first values, as one that is trained. On the meta device it has
// none.
void materialize(Parameter& parameter, at::Device device, std::uint64_t seed);

}  // namespace rhea
