// How published files name and keep what Rhea's models have as parameters: one table for reading and writing.
#pragma once

#include "rhea/models/model.h"
#include "rhea/ops/rotary_embedding.h"
#include "rhea/pretrained/family.h"

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

struct TensorRule {
  std::string ours;                 // "layers.0.attention.wk.weight"
  std::vector<std::int64_t> shape;  // of ours
  std::string theirs = {};          // "model.layers.0.self_attn.k_proj.weight"
  std::int64_t first_row = 0;       // theirs may be several of ours, one below the other
  std::int64_t their_rows = 0;      // of all of them
  bool transposed = false;
  bool has_rope_order = false;           // rows are the numbers of heads that are rotated
  bool is_stacked = false;               // theirs is one tensor for each expert, and its name has a * for the number
  std::int64_t interleaved_experts = 0;  // how many theirs has in the form of interleaved_experts.h; 0: it has another form

  std::string name_of_expert(std::int64_t expert) const;
};

// One for each parameter, in the model's order.
std::vector<TensorRule> tensor_rules(const Model& model, const HfFormat& format);

// Fused experts are [experts, 2 * hidden_dim, dim], with the gate's rows first. Returns 0 for the gate, 1 for the up
// projection, and nothing for any other parameter.
std::optional<int> half_of_fused_experts(std::string_view parameter);

// Returns the names that a router or a stack of experts may have in the modules of transformers.
std::vector<std::string> names_in_memory(std::string_view parameter, const HfFormat& format);

// Tells whether the rows of a parameter are the numbers of heads that are rotated.
bool is_rotated(std::string_view name);

// Our part of their tensor, without a copy where it is not transposed. A tensor of another shape than expected comes back whole.
at::Tensor part_of(const at::Tensor& theirs, const TensorRule& rule);

// The name without what depends on the class that a model was saved from: "layers.0..." and "language_model.model.layers.0..."
// are "model.layers.0...".
std::string common_name(std::string_view in_file, const HfFormat& format);

// Tells whether loading skips a tensor: it can be computed, belongs to the image encoder, or is unused by the text model.
bool is_skipped(std::string_view common_name, const HfFormat& format, const ModelArgs& args);

// Tells whether it is skipped, and no part of the decoder.
bool is_of_encoder(std::string_view common_name, const HfFormat& format, const ModelArgs& args);

// Rows [heads * head_dim, ...] of heads whose first `rotated` numbers are paired one way, reordered for the other.
at::Tensor change_rope_layout(const at::Tensor& rows, std::int64_t head_dim, std::int64_t rotated, ops::RopeLayout to);

// Returns the name that a tensor or module of the decoder has in the multimodal class.
std::string multimodal_name(std::string name, const HfFormat& format);

}  // namespace rhea
