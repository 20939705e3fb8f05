// Everything that a resumed run needs to go on bit for bit, gathered into a checkpoint and put back.
#pragma once

#include "rhea/checkpoint/store.h"

#include <filesystem>
#include <string>
#include <vector>

namespace rhea {

class DataLoader;
class MixedPrecision;
class Model;
class Optimizer;
class OutlierGuard;
struct CheckpointIndex;
struct DataPosition;
struct Progress;

// Precedes the name that a recipe has given to state of its own, among the optimizer's tensors.
inline constexpr const char* kRecipeStateMark = ".recipe:";

// The parts that change during training, by reference. The schedule is a function of progress.step, and random numbers
// are functions of seed and position, so neither has a state of its own.
struct TrainingState {
  Model& model;
  Optimizer& optimizer;
  Progress& progress;
  DataLoader& loader;
  MixedPrecision& precision;
  OutlierGuard* guard = nullptr;
  std::string base = {};  // the frozen_fingerprint() of the weights that no checkpoint holds; empty: there are none
  Optimizer* outer_optimizer = nullptr;  // of weights that several models agree on from time to time; null: there is none
};

// Covers every trained parameter shard of this rank. Any single flipped bit changes the result, which is never negative.
std::int64_t weight_checksum(const Model& model);

// The snapshot shares the tensors: save it before the next step changes them. model_only leaves the optimizer out. `request` is
// kept for request_of().
Snapshot gather(const TrainingState& state, const std::string& request = {}, bool model_only = false);

// What the values of a snapshot say, without restoring it. Throw Error if they are not those of a training run.
Progress progress_of(const std::string& values_json);
std::string request_of(const std::string& values_json);
DataPosition data_position_of(const std::string& values_json);

// Puts back what a checkpoint holds, of a sharded model this rank's part; check_files() comes first. `exclude` names what keeps
// its present state: "optimizer", "lr_scheduler" (starts at step 0), "data". Throws Error listing what does not fit, also when
// the weights belong to other frozen ones.
void restore(const TrainingState& state, const std::filesystem::path& checkpoint, const CheckpointIndex& index,
             const std::vector<std::string>& exclude);

// The same for a rank that gives its state to another one, which has the same part of a sharded model: the checkpoint holds it as
// if it were the whole.
Snapshot gather_part(const TrainingState& state);
void restore_part(const TrainingState& state, const std::filesystem::path& checkpoint);

// Only the weights.
void restore_model(const TrainingState& state, const std::filesystem::path& checkpoint);

// As above, without reading the index again: see RunFolder::index_of().
void restore_model(const TrainingState& state, const std::filesystem::path& checkpoint, const CheckpointIndex& index);

}  // namespace rhea
