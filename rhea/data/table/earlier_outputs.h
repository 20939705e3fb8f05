// Finds the outputs of the starting model among those of a new run, whose file may call them otherwise.
#pragma once

#include "rhea/config/spec/dataset_spec.h"

namespace rhea {

// Returns the earlier table under the new names. A column is renamed if only its spelling differs, or if a new one has its
// labels. Warns of an output that the run does not have.
TableSpec match_earlier_outputs(const DatasetConfig& dataset, TableSpec earlier);

}  // namespace rhea
