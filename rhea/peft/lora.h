// LoRA (Hu et al. 2021): trains a small low-rank addition to each linear layer and leaves the model's own weights as they are.
//
//   load_weights(*model, source, at::kCPU);          // frozen
//   add_lora(*model, {.rank = 16, .alpha = 32}, 1);  // the only parameters that are trained
#pragma once

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace rhea {

class Model;
struct Linear;

struct LoraOptions {
  std::int64_t rank = 16;
  double alpha = 32;  // the addition is scaled by alpha / rank, or with rank_stabilized by alpha / sqrt(rank)
  bool rank_stabilized = false;
  // Layers by the end of their names ("wq"), or "experts". Empty: all linear layers but the head.
  std::vector<std::string> targets = {};
  bool use_dora = false;  // DoRA (Liu et al. 2024): also trains "<layer>.lora_magnitude" [out], the norms of the weight's rows
  // 0: rank / top_k. Any other also adapts all experts if the targets name none. They get the scale of the other layers: with the
  // same alpha instead, their lower rank would make them unstable at the usual learning rate.
  std::int64_t expert_rank = 0;
};

// Freezes the model and adds the parameters "<layer>.lora_A" [rank, in], drawn by (seed, name), and "<layer>.lora_B" [out, rank],
// zero at first, so that the model still returns the same bits. The model has its weights already; on the meta device the
// parameters are shapes only, for planning. Throws UsageError for a target that no layer has.
void add_lora(Model& model, const LoraOptions& options, std::uint64_t seed);

// Parts of it: no parameter of the model is trained any more; whether a layer is among the targets; and the two parameters of one
// layer, with the same first values, or zeros without a seed.
void freeze(Model& model);
bool gets_lora(const Linear& linear, const std::vector<std::string>& targets);
void attach_lora(Model& model, Linear& linear, std::int64_t rank, double scale, std::optional<std::uint64_t> seed);
// Turns a layer's LoRA adapter into DoRA. Returns the magnitudes, initialized with the norms of the weight's rows.
at::Tensor attach_magnitude(Model& model, Linear& linear);

// Returns the layer's weight with its adapter, if any: [out, in] fp32, without a gradient.
at::Tensor merged_weight(const Linear& linear);

// Adds the products to the weights, in fp32, and rounds each weight once to `dtype`; quantised ones are unpacked. The parameters
// of the adapter are gone afterwards, and all that remain are frozen.
void merge_lora(Model& model, at::ScalarType dtype);

}  // namespace rhea
