// Reads which splits the rows of a dataset name in their column "split".
#pragma once

#include "rhea/config/dataset_config.h"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace rhea {

// Returns the split that a word of the name stands for: "TestData", "trainset", "held-out", "tickets (test)". Words such as "dev"
// and "eval" mean too many things, and count only alone.
std::string split_named_by(const std::string& name);

// Each file has a value for each split of its rows, and an empty one for rows without a split.
using SplitColumn = std::map<std::string, std::set<std::string>>;

// Of the rows that would be trained on.
SplitColumn read_split_column(const DatasetConfig& dataset);

// Returns the value that stands for "train", "validation" or "test"; empty if there is none.
std::string value_that_means(const std::set<std::string>& values, std::string_view split);

bool has_local_records(const DatasetConfig& dataset);

// A stream is not surveyed, but a small one can be read in advance. Returns nothing for any other dataset.
std::optional<SplitColumn> read_split_column_of_stream(const DatasetConfig& dataset);

}  // namespace rhea
