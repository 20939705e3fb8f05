// In pre-training, a run that loads a checkpoint continues each dataset from its place there (data/loader/stages.h).
#pragma once

#include "rhea/data/loader/data_position.h"

namespace rhea {

class DataLoader;
struct StartingPoint;
struct TrainConfig;

bool is_pretraining(const TrainConfig& config);

// Begins a stage after the `saved` position of the start's checkpoint, and returns true. Returns false, without moving the
// loader, if the run must seek that position as it is. Throws Error if the run would repeat data that it was not asked to
// repeat.
bool begin_data_stage(DataLoader& loader, const DataPosition& saved, const StartingPoint& start, const TrainConfig& config);

// Tells whether a stage has begun at the loader's present position.
bool is_at_new_stage(const DataLoader& loader);

}  // namespace rhea
