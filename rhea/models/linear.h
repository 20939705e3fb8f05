// A linear layer of a model: its parameters, and what is added to its product from outside.
#pragma once

#include "rhea/models/parameter.h"
#include "rhea/ops/fused_linear.h"
#include "rhea/ops/low_rank.h"

#include <functional>
#include <memory>
#include <string>

namespace rhea {

// How tensor parallelism may split a linear layer, in PyTorch's terms. kColumnwise: each rank computes some of the outputs.
// kRowwise: each rank has some of the inputs and computes a partial sum.
enum class TensorSplit { kNone, kColumnwise, kRowwise };

struct Linear {
  std::string name;             // "layers.0.attention.wq"; its parameters are name + ".weight" and ".bias"
  Parameter* weight = nullptr;  // [out, in]
  Parameter* bias = nullptr;    // [out], or none
  std::shared_ptr<const ops::LowRank> addition = nullptr;  // set from outside (rhea/peft); a model never looks at it
  TensorSplit split = TensorSplit::kNone;                  // declared by the model
  std::int64_t fused = 1;                                  // projections that are stacked in the output; each is split
  int slice = 0, slices = 1;                               // which one this rank computes; set by rhea/parallel
  // Runs instead of the layer; set by rhea/pretrained/quantization. Empty: none.
  std::function<at::Tensor(const ops::Recomputable& x)> replacement = {};
  // The weight and `addition` in one, for passes without gradients; set by rhea/pretrained/integer_inference.h.
  std::shared_ptr<ops::PanelCache> merged = {};

  // x [..., in] -> [..., out] in x's dtype.
  at::Tensor operator()(const ops::Recomputable& x) const {
    if (replacement) {
      return replacement(x);
    }
    if (slices > 1) {
      return run_slice(x);
    }
    const ops::Projection own = projection();
    return ops::linear(x, own.weight, own.bias, own.addition);
  }

  ops::Projection projection() const;
  at::Tensor run_slice(const ops::Recomputable& x) const;
};

// Returns a view of some of a matrix's columns. Throws UsageError if that would cut a quantized block.
ops::Weight narrow_columns(const ops::Weight& weight, RowRange columns, const std::string& name);

}  // namespace rhea
