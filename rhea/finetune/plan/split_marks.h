// Finds what the names of files and the rows themselves say about their split, and keeps test data out of training.
#pragma once

#include "rhea/config/dataset_config.h"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace rhea {

// Each file has a value for each split of its rows, and an empty one for rows without a split.
using SplitColumn = std::map<std::string, std::set<std::string>>;

// Of the rows that would be trained on.
SplitColumn read_split_column(DatasetConfig dataset);

// Returns the value that stands for "train", "validation" or "test"; empty if there is none.
std::string value_that_means(const std::set<std::string>& values, std::string_view split);

bool has_local_records(const DatasetConfig& dataset);

// A stream is not surveyed, but a small one can be read in advance. Returns nothing for any other dataset.
std::optional<SplitColumn> read_split_column_of_stream(const DatasetConfig& dataset);

// Both throw UsageError. The first looks at what will be trained on, however it was chosen. The second finds marks that choose
// nothing: a column of splits under another name, and a file like train.csv that belongs to no split.
void reject_test_data(const DatasetConfig& dataset, const SplitColumn& column);
void reject_unclear_splits(const DatasetConfig& dataset);

}  // namespace rhea
