// The state behind batch_objective(): the features of a step, and the gradient of its loss with respect to them.
//
// A training step first encodes all microbatches but the first, without gradients. The first one's pass then gathers the features
// of all ranks and differentiates the loss. Each microbatch backpropagates its rows of that gradient.
#pragma once

#include "rhea/parallel/layout.h"
#include "rhea/train/objectives/objective.h"

#include <map>

namespace rhea {

class BatchLoss {
 public:
  BatchLoss(FeatureFunction encode, BatchLossFunction loss, std::int64_t validation_batch_size, std::size_t metrics);

  // While one lives, evaluate() collects features for one step or one validation. `loss` may be null.
  class Pass {
   public:
    Pass(BatchLoss* loss, const Layout& layout, std::uint64_t seed);
    ~Pass();
    Pass(const Pass&) = delete;
    Pass& operator=(const Pass&) = delete;

   private:
    BatchLoss* loss_;
  };

  // As Objective::evaluate. Returns zeros until begin_backward().
  ObjectiveSums evaluate(Model& model, const Microbatch& microbatch);
  void begin_backward() { step_.has_backward = true; }

  // Ends a validation. Returns the loss and sets the metrics, as sums of which only the first rank has any. A collective.
  double score_groups(NamedMetrics& metrics);

 private:
  struct Examples {
    at::Tensor features;
    at::Tensor indices;
  };
  struct Step {
    const Layout* layout = nullptr;
    std::uint64_t seed = 0;
    bool has_backward = false;
    std::vector<at::Tensor> features = {};  // of this rank's microbatches
    std::vector<std::int64_t> indices = {};
    std::map<const Microbatch*, std::int64_t> first_row = {};
    at::Tensor own_rows = {};  // where they are among the examples of all ranks
    at::Tensor gradient = {};  // of this rank's features
  };

  void collect(const Microbatch& microbatch, const at::Tensor& features);
  Examples gather_examples();
  ObjectiveSums loss_of(const Examples& examples) const;
  ObjectiveSums differentiate();
  [[nodiscard]] ObjectiveSums zeros(at::Device device) const;

  FeatureFunction encode_;
  BatchLossFunction loss_;
  std::int64_t validation_batch_size_;
  std::size_t metrics_;
  Step step_;
};

// Returns null unless the objective is from batch_objective().
BatchLoss* batch_loss_of(const Objective& objective);

}  // namespace rhea
