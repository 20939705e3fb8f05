// The weights of a replica group that trains alone for some steps, beside those that all groups agree on: DiLoCo
// (arXiv:2311.08105) and, with fragments, its streaming form (arXiv:2501.18512).
//
//   losses = weights.compute_pseudo_gradients(...);  // .grad(): how far the groups went from the agreed weights, on average
//   weights.update();                                // new agreed weights, also of a group that has only listened
//
// In round r, only fragment r mod n of the model's n is averaged; the groups' weights of the others stay apart.
#pragma once

#include "rhea/train/gradients.h"

#include <ATen/core/Tensor.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

namespace rhea {

class Model;
class Optimizer;
class ProcessGroup;
class ReplicaMesh;
struct DilocoConfig;

class LocalWeights {
 public:
  LocalWeights(const Model& model, const DilocoConfig& config);
  ~LocalWeights();
  LocalWeights(const LocalWeights&) = delete;
  LocalWeights& operator=(const LocalWeights&) = delete;

  // Trains on a round's microbatches without the other groups, `per_step` in each local step, then averages with the mesh's
  // current quorum. The last fault_tolerance.fragment_sync_delay steps run during the all-reduce, and their changes are added to
  // the new agreed weights.
  using LocalSteps = std::function<StepLosses(std::span<const Microbatch>)>;
  StepLosses compute_pseudo_gradients(std::int64_t round, ReplicaMesh& mesh, std::span<const Microbatch> microbatches,
                                      std::size_t per_step, const LocalSteps& make_steps);
  void update();

  Optimizer& outer_optimizer() { return *outer_optimizer_; }  // of the agreed weights

 private:
  struct Average {
    std::int64_t round = 0;
    std::vector<at::Tensor> gradients;  // undefined outside the round's fragment
  };

  // `make_steps` returns the losses of all its steps together. After a round that failed because another group was lost, it is
  // not called again: what this one has done counts.
  void train(std::int64_t round, const std::function<StepLosses()>& make_steps);

  // `replicas`: the ranks that have the same part of the other groups' models. Waits for all of them. A group counts as much as
  // the labels that it has learned from. Returns the losses of this one; none if it has not trained in the others' round.
  StepLosses average_changes(ProcessGroup& replicas);
  [[nodiscard]] Average all_reduce_changes(ProcessGroup& replicas, std::int64_t labels) const;
  void set_gradients(const Average& average);
  bool agree_on_retry(std::int64_t round, ReplicaMesh& mesh);
  void swap_with_own_weights();
  void leave_own_weights(std::vector<at::Tensor> agreed);
  void forget();
  bool is_in_fragment(std::size_t parameter, std::int64_t round) const;

  const std::vector<at::Tensor> weights_;  // the model's
  const std::int64_t fragments_;
  const std::vector<std::int64_t> fragment_of_;  // each weight
  const std::size_t delay_;
  const bool quantizes_;
  const double outer_lr_;
  std::unique_ptr<Optimizer> outer_optimizer_;
  std::vector<at::Tensor> own_;          // with several fragments or a delay: where the group goes on
  std::int64_t next_round_ = 0;          // of own_
  std::vector<at::Tensor> changes_;      // agreed - own, of the fragment
  StepLosses losses_;                    // behind changes_
  std::optional<std::int64_t> trained_;  // the round of changes_
};

}  // namespace rhea
