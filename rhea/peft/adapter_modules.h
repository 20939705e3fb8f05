// A model's low-rank additions as another program has them: under its names of the layers, of which it may have joined several
// into one or put the rows into another order.
#pragma once

#include "rhea/ops/rotary_embedding.h"

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace rhea {

class Model;

// Where the other program has one of Rhea's linear layers.
struct ModulePart {
  std::string module;         // "model.layers.0.self_attn.q_proj". Layers of the same module are its parts, in the model's order
  std::int64_t head_dim = 0;  // of queries and keys whose heads lie in another order there; 0: in the same
  ops::RopeLayout layout = ops::RopeLayout::kHalves;  // that order; here it is the other one
  at::Tensor order =
      {};  // of a module with one part: its weight there is weight.index_select(order_dim, order); undefined: the same
  std::int64_t order_dim = 0;
};
using ModuleNames = std::function<ModulePart(const std::string& layer)>;

// That of a layer's experts has them as a first dimension.
struct AdapterModule {
  std::string name;
  at::Tensor down;  // [rank, in] fp32
  at::Tensor up;    // [out, rank] fp32
  double scale = 1;
  at::Tensor magnitude = {};  // DoRA: [out] fp32; undefined: plain LoRA
};

// Those of all layers that have an addition. Adapters of rank r on n parts of a module are one of rank n r: each part has its own
// columns of `up`, which are 0 for the others.
std::vector<AdapterModule> adapter_modules(const Model& model, const ModuleNames& names);

// Freezes the model and attaches the modules to its layers, to be trained further or merged. Throws Error that lists all modules
// which the model does not have or which do not fit; `source` says in the message where they came from.
void attach_adapter(Model& model, const std::vector<AdapterModule>& modules, const ModuleNames& names, const std::string& source);

// The names of all modules that hold the model's linears(), each once.
std::vector<std::string> module_names(const Model& model, const ModuleNames& names);

}  // namespace rhea
