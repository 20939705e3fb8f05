// Finds what the names of files and the rows themselves say about their split, and keeps test data out of training.
#pragma once

#include "rhea/data/split_column.h"

namespace rhea {

// All throw UsageError. The first looks at what will be trained on, however it was chosen. The others find marks that choose
// nothing: a column of splits under another name, and a file like train.csv that belongs to no split.
void reject_test_data(const DatasetConfig& dataset, const SplitColumn& column);
void reject_other_split_columns(const DatasetConfig& dataset);
void reject_files_without_split(const DatasetConfig& dataset);

}  // namespace rhea
