// Reads which splits the rows of a dataset name in their column "split".
#pragma once

#include "rhea/config/dataset_config.h"
#include "rhea/data/files/find_sources.h"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace rhea {

// Returns the split that a word of the name stands for: "TestData", "trainset", "held-out", "tickets (test)". Words such as "dev"
// and "eval" mean too many things, and count only alone.
std::string split_named_by(const std::string& name);

// Tells whether the files hold at most about 1 GiB of text, so that a search of all their records hardly delays a run.
bool can_decode_in_advance(std::span<const SourceFile> files);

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
