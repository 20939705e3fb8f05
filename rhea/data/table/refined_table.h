// What becomes of a table model that is trained further on other data than a table.
#pragma once

#include "rhea/config/spec/dataset_spec.h"

namespace rhea {

// On pairs and prompts, the model keeps its table, widened by the chosen or reference responses. Returns nothing, with a warning,
// if the data gives it another task.
std::optional<TableSpec> refined_table(const DatasetConfig& dataset, const TableSpec& earlier);

}  // namespace rhea
