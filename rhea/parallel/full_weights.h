// The full model on every rank for a while, to generate with it or to export it.
#pragma once

#include "rhea/models/model.h"
#include "rhea/models/moe_split.h"
#include "rhea/parallel/layout.h"

#include <span>
#include <utility>
#include <vector>

namespace rhea {

// Returns trained or frozen matrices in full from their shards, as the model computes with them. A collective.
std::vector<at::Tensor> gather_matrices(const Model& model, std::span<Parameter* const> parameters, const Layout& layout);

// Between gather() and release() the model runs as in one process, without its hooks.
class FullWeights {
 public:
  explicit FullWeights(Model& model) : model_(model) {}
  void gather(const Layout& layout) { gather(layout, model_.device()); }
  void gather(const Layout& layout, at::Device device);
  // The first half of gather(), for a caller that gives the sharded matrices their values. Returns those.
  std::vector<Parameter*> suspend_layout(const Layout& layout);
  void release();
  bool is_gathered() const { return is_gathered_; }
  bool has_frozen_shards() const;

 private:
  void suspend_hooks();

  Model& model_;
  bool is_gathered_ = false;
  std::vector<std::pair<Parameter*, at::Tensor>> local_tensors_;
  std::vector<Model::Hooks> hooks_;
  std::vector<int> slices_;  // of the linear layers
  MoeSplit moe_split_;
};

}  // namespace rhea
