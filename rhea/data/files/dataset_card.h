// The subsets that a Hugging Face dataset declares under `configs:` in the YAML header of its README.md.
#pragma once

#include "rhea/data/files/dataset_splits.h"

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

namespace rhea {

// Selects the files of one subset and split from `files`, which need not be on disk yet. An empty `subset` means the default or
// only one; an empty `split` means train or the only one. Returns nothing if the card declares none of the files. Throws
// UsageError that lists the choices.
std::optional<std::vector<std::filesystem::path>> choose_files_by_card(const DatasetRoot& root,
                                                                       const std::vector<std::filesystem::path>& files,
                                                                       const std::string& subset, const std::string& split);

// Returns the patterns of all splits of that subset; none if the card declares no subsets. Throws likewise.
std::vector<std::string> patterns_of_subset(const DatasetRoot& root, const std::string& subset);

}  // namespace rhea
