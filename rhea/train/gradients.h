// Computing the gradients of one step, with accumulation over its microbatches.
//
// The loss is the sum of cross entropy over the valid labels of the whole step (all microbatches, all data-parallel
// ranks), divided by their number, which is counted before the first backward pass. Gradients are summed over ranks.
// So loss, gradients and norm do not depend on how the global batch is cut into microbatches and ranks.
#pragma once

#include "rhea/optim/named_tensor.h"
#include "rhea/parallel/layout.h"
#include "rhea/train/microbatch.h"
#include "rhea/train/objectives/objective.h"

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <functional>
#include <span>
#include <vector>

namespace rhea {

class MixedPrecision;
class Model;

// What one step's forward passes gave, on this rank, before any reduction.
struct StepLosses {
  at::Tensor loss_sum;                   // fp32 scalar: the loss summed over this rank's valid labels
  std::int64_t valid_labels = 0;         // this rank's
  std::int64_t global_valid_labels = 0;  // of all ranks; 0: the step changes nothing
  std::int64_t tokens = 0;               // in this rank's rows, targets or not
  std::int64_t computed_tokens = 0;      // those that the model saw
  std::int64_t activation_bytes = 0;     // kept for backward at its start, of the largest whole microbatch; 0: not known
  double flops = 0;                      // executed in this rank's forward and backward passes, without recomputation
  NamedMetrics metrics = {};             // an Objective's, summed like the loss
  double weighted_labels = 0;            // with label weights, what divides loss_sum into this rank's mean; else 0
};

// Of several steps as if they were one.
StepLosses sum_of(std::span<const StepLosses> steps);

// The loss of one microbatch: a sum over its valid labels, as an fp32 scalar with gradients.
using LossFunction = std::function<at::Tensor(Model&, const Microbatch&)>;
at::Tensor cross_entropy(Model& model, const Microbatch& microbatch);

// Leaves the whole step's gradients, those of all ranks, in the .grad() of every trained parameter (trained_parameters());
// earlier ones are cleared. Memory does not grow with the number of microbatches. `layout`: of parallelize(), or a group of ranks
// that have the whole model each. All ranks pass the same number of microbatches.
StepLosses compute_gradients(Model& model, std::span<const Microbatch> microbatches, const Layout& layout,
                             MixedPrecision& precision, const LossFunction& loss_function = cross_entropy);

// Computes the gradients of an objective with its own normalizer and metrics. StepLosses counts its items as valid labels.
StepLosses compute_gradients(Model& model, std::span<const Microbatch> microbatches, const Layout& layout,
                             MixedPrecision& precision, const Objective& objective);

// The model's parameters as checkpoints address them. Of a sharded one, the rows that this rank keeps.
std::vector<NamedTensor> named_parameters(const Model& model);
// Those that are not frozen: what the optimizer updates.
std::vector<NamedTensor> trained_parameters(const Model& model);

// The norm of all gradients together, which the ranks of a sharded model find together; norm_type: 2 or infinity.
at::Tensor gradient_norm(const Model& model, const Layout& layout, double norm_type = 2.0);

// Returns the 2-norm of a full tensor, of which `values` is this rank's shard: the parameter of this name, its gradient or a
// tensor of their shape. A collective.
double full_norm(const Model& model, const Layout& layout, const std::string& name, const at::Tensor& values);

// Returns this rank's shard of standard normal noise for the parameter of this name. Unlike at::randn_like() of a shard, it does
// not depend on the layout. All ranks call it.
at::Tensor sharded_randn(const Model& model, const std::string& name);

// Scales the gradients, whose norm is `norm`, so that it is at most max_norm. max_norm = 0: no limit.
void clip_gradients(Model& model, double max_norm, double norm);

}  // namespace rhea
