// The plan of a run whose examples are not tokens. Rhea shuffles, holds out and deals out their indices, and the objective
// fetches what they mean. recipes/flow.cpp trains on images in this way.
//
//   const IndexedPlan plan(config, world, images.size(0), xxh64(bytes_of_images));
//   const DataLoaders loaders = build_loaders(plan);
//   TrainableModel model = build_model(plan, build_my_module());
//   ...
//   const Objective objective{.evaluate = [&](Model& module, const Microbatch& batch) {
//     const at::Tensor x = images.index_select(0, example_indices(batch));
//     return ObjectiveSums{.loss = (forward(module, {x})[0] - x).square().sum()};
//   }};
//   run.context().objective = objective;  // of validation
//
// The loss is a sum over a microbatch's examples, and is divided by their number in the step. A microbatch may have none, and the
// objective then runs all the same, for the sake of its collectives. docs/library.md has the contract.
//
// With validation, best/ keeps the weights with the lowest validation loss, and end_run() loads them into the model. Repeating
// the command of a finished run trains nothing, but reaches the code after end_run() again.
#pragma once

#include "rhea/config/recipes/indexed_config.h"
#include "rhea/models/module.h"
#include "rhea/train/plan/training_run.h"

namespace rhea {

class IndexedPlan : public TrainingPlan {
 public:
  // `content_hash` covers all that the objective fetches, so that a resumed run or a replica with other examples is rejected.
  IndexedPlan(const IndexedConfig& config, const World& world, std::int64_t examples, std::uint64_t content_hash);
  IndexedPlan(const IndexedConfig&, World&&, std::int64_t, std::uint64_t) = delete;
};

// Shards and initializes the module: over the plan's mesh, or over groups of the caller's.
TrainableModel build_model(const IndexedPlan& plan, std::unique_ptr<Module> module);
TrainableModel build_model(const IndexedPlan& plan, std::unique_ptr<Module> module, const ParallelGroups& groups);

// Returns the index of each example, as [examples] int64 on the CPU.
at::Tensor example_indices(const Microbatch& microbatch);

// Returns the indices that this rank's next begin_step() deals out, in the order of its microbatches, so that a recipe can fetch
// them ahead: [examples] int64 on the CPU, and empty when the epochs are over. It does not know whether another limit ends the
// run first. It changes nothing and is no collective. Call it on the loop's thread, before the loop or in any step.
//
// A replica gets the indices of the whole step, of which the next quorum gives it a part. After a failure it may repeat a step or
// jump ahead, so its objective must also be able to fetch examples that were not announced.
at::Tensor next_example_indices(RunContext& run);

// Returns standard normal noise, [examples, shape...] fp32 on the run's device. An example's noise depends on debug.seed, the
// step, its index and `name`, but not on how the batch is split. Within validate() it is the same in every step.
at::Tensor example_randn(const RunContext& run, const Microbatch& microbatch, std::string_view name, at::IntArrayRef shape);

}  // namespace rhea
