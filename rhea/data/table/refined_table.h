// What becomes of a table model that is trained further.
#pragma once

#include "rhea/config/spec/dataset_spec.h"
#include "rhea/data/table/table_format.h"

namespace rhea {

// On pairs and prompts, the model keeps its table, widened by the chosen or reference responses. Returns nothing, with a warning,
// if the data gives it another task.
std::optional<TableSpec> refined_table(const DatasetConfig& dataset, const TableSpec& earlier);

// Visits those of the responses that are rows of the table; none if they are references of another kind.
void visit_refining_rows(const DatasetConfig& dataset, const TableSpec& table, const RowVisitor& visit);

// Returns the earlier table under the new names. A column is renamed if only its spelling differs, or if a new one has its
// labels. Warns of an output that the run does not have.
TableSpec match_earlier_outputs(const DatasetConfig& dataset, TableSpec earlier);

}  // namespace rhea
