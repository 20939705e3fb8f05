// The [dataset] section of a table run.
#pragma once

#include "rhea/config/dataset_config.h"
#include "rhea/config/spec/table_spec.h"
#include "rhea/data/loader/data_loader_options.h"

#include <filesystem>

namespace rhea {

inline bool is_table(const DatasetConfig& dataset) {
  return !dataset.outputs.empty();
}

// Returns the schema in the folder of a run or checkpoint as JSON; empty if there is none.
std::string read_table_schema(const std::filesystem::path& folder);

// Returns the outputs of a trained model that decoding restricts to text of the input.
std::vector<std::string> constrained_copies(const DatasetConfig& dataset);

// Returns what to type in a chat to prompt the model as it was trained; empty if that is the plain input.
std::string table_prompt_layout(const DatasetConfig& dataset);

}  // namespace rhea
