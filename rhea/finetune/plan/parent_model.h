// Reads what a new run inherits from the model that it starts from.
#pragma once

#include "rhea/config/spec/resolve.h"

namespace rhea {

// Returns nothing for a model that Rhea has not fine-tuned, and for a local one that does not open, which the plan reports.
std::optional<ParentModel> read_parent_model(const std::string& name, const JobConfig& job);

// Gives the dataset the parent's columns or template, if its records have those columns.
void inherit_columns(DatasetConfig& dataset, const KeyTable& keys, const ParentModel& parent);

}  // namespace rhea
