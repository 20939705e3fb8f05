// How long a run will take on this machine, for `rhea validate`.
#pragma once

#include <cstdint>

namespace rhea {
class DataLoaders;
class Model;
struct FinetuneConfig;
struct ReplayPlan;
struct RunPlace;
}  // namespace rhea

namespace rhea::cli {

// The models have only shapes. `trained` knows which of its parameters are; `teacher` may be null.
struct FinetuneModels {
  const Model* trained = nullptr;
  const Model* teacher = nullptr;
  const ReplayPlan* replay = nullptr;
};

// Counts the FLOPs of the first steps' batches and of scoring the held-out examples. For GRPO it is an upper bound.
double estimate_finetune_seconds(const FinetuneConfig& config, const FinetuneModels& models, const DataLoaders& loaders,
                                 const RunPlace& place, std::int64_t steps);

}  // namespace rhea::cli
