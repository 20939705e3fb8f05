// Stages of training: other weights, other datasets, another sequence length or seed. Each dataset is known by its content, and
// goes on from its own place, also after stages that have not read it.
#pragma once

#include "rhea/data/loader/data_loader_options.h"
#include "rhea/data/loader/data_position.h"

namespace rhea {

struct StageOptions {
  bool is_new_run = false;  // which counts its rows from 0, and its epochs from the one that each dataset is in
  bool restarts = false;    // every dataset
};

// With the last three, it starts again in another order. So does every known dataset in a stage that restarts.
enum class DatasetFate : std::uint8_t { kIsNew, kContinues, kHasOtherSplit, kHasOtherLength, kHasOtherPacking };

struct NextStage {
  DataStage stage;
  std::vector<DatasetFate> fates;  // of the loader's datasets
};

// Returns the seed of the order of a dataset's documents in a first stage. Datasets of the same size have different orders.
std::uint64_t first_document_seed(std::uint64_t seed, std::size_t index);

bool is_of_streams(const DataPosition& position);

// Returns the stage that follows `earlier`, for a loader with these options whose own first position is `fresh`.
NextStage next_stage(const DataPosition& earlier, const DataPosition& fresh, const DataLoaderOptions& options, StageOptions how);

}  // namespace rhea
