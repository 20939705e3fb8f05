// Parameters: named leaf tensors with a global shape and a rule for their first values.
//
// First values come from the counter-based generator keyed by (seed, name, element index): the same on any number of
// ranks, in any sharding, on CPU and GPU.
#pragma once

#include "rhea/core/row_range.h"
#include "rhea/ops/weight.h"

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <functional>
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

// Which slice of a sharded matrix this rank computes with. FSDP shards the rows of that slice further (Parameter::shard).
struct Placement {
  std::int64_t dim = 0;  // that tensor parallelism splits
  int rank = 0, size = 1;
  bool is_present = true;  // false: it belongs to the pipeline stages of other ranks
  bool is_copy = false;    // a tied embedding on the last stage; the first stage saves it and counts its gradient
  RowRange range(std::int64_t extent) const { return rows_of_part(extent, rank, size); }
};

struct Parameter {
  std::string name;  // "layers.0.attention.wq.weight"
  std::vector<std::int64_t> shape;
  Initializer initializer;
  // On the meta device until it has values. What is trained is a leaf of trained_dtype; a frozen weight has any floating
  // dtype, or is the blocks of quantised numbers that `blocks` names.
  at::Tensor tensor;
  std::optional<GgmlType> blocks = {};
  // Where it is trained and only some rows are kept here (rhea/parallel): these, and the first of them. `tensor` then has
  // memory only while the model computes with it.
  at::Tensor shard = {};
  std::int64_t first_row = 0;
  std::shared_ptr<const ops::TokenRows> token_rows = {};  // set by rhea/peft/trainable_tokens.h
  ops::IntegerFormats formats = {};                       // apply while it is frozen; set by MixedPrecision
  std::shared_ptr<ops::PanelCache> panels = {};           // set by train/memory/packed_weights.h
  std::optional<std::int64_t> unit = {};                  // the part of the model that uses it: see Model::unit_of()
  Placement placement = {};                               // applies where `shard` is defined; first_row counts within its slice
  ops::Weight host = {};       // of a frozen matrix that is sharded: all of it in host memory, usually mapped from its file
  double logit_softcap = 0;    // of a head: see ops::Weight
  double active_fraction = 1;  // that multiplies each token: less than 1 for experts, 0 for a lookup table
  // Maps the stored weight to the one that the model computes with, like torch.nn.utils.parametrize. Empty: the identity.
  std::function<ops::Weight(const ops::Weight& stored)> parametrization = {};
  at::Tensor first_stored = {};  // of a frozen matrix that was converted on load: its first values as stored, for fingerprints
  at::ScalarType trained_dtype = at::kFloat;  // of the values and the gradient while it is trained: fp32 or bf16

  // set_requires_grad() on `tensor` or on kept() freezes or unfreezes a parameter. Its shard stays in place.
  bool is_trained() const;
  bool is_sharded() const { return has_master_shard() || (tensor.requires_grad() && shard.defined()); }
  bool has_master_shard() const { return shard.defined() && !shard.is_meta() && !host.tensor.defined(); }
  // What lasts from step to step: the optimizer updates it, and checkpoints hold it.
  const at::Tensor& kept() const;
  std::int64_t numel() const;                      // of the shape
  std::vector<std::int64_t> local_shape() const;   // of the placement's slice
  std::vector<std::int64_t> shard_offset() const;  // where `shard` begins in the full matrix
  // Returns the view of a full matrix that `shard` holds.
  at::Tensor shard_of(const at::Tensor& full) const;
  // Returns the values in the parameter's shape: the tensor itself, or its blocks dequantized to `dtype`.
  at::Tensor unpacked(at::ScalarType dtype) const { return blocks ? stored_weight().unpacked(dtype).view(shape) : tensor; }
  ops::Weight stored_weight() const;
  ops::Weight weight() const;  // that the model computes with
};

// Allocates what is kept of the parameter on the device with its first values. On the meta device it has none. It is trained,
// unless it was frozen while it was on the meta device.
void materialize(Parameter& parameter, at::Device device, std::uint64_t seed);

// Gives a materialized parameter these values, which have its full shape, in any layout. Every rank passes the same. Call it
// before making the TrainingRun, which restores a run that resumes.
void load_parameter(Parameter& parameter, const at::Tensor& values);

}  // namespace rhea
