// A source repository or a folder of notes. Unlike in a published dataset, its texts are the data, and its JSON and CSV files are
// settings or fixtures.
#pragma once

#include "rhea/data/files/dataset_splits.h"
#include "rhea/data/files/find_sources.h"

#include <span>

namespace rhea {

// Returns the files to train on, and with `warns` names the others. Returns nothing for a folder that may be a dataset:
//
//   - its files of records, not counting settings, are at least as many as its texts;
//   - it has chats, or records with only scripts beside them, outside folders such as tests/;
//   - documents, archives or shards of tokens make up a quarter of it;
//   - its texts or records, not counting source code, form a train split and another, or mostly belong to splits.
std::optional<std::vector<std::filesystem::path>> files_of_working_folder(const DatasetRoot& root,
                                                                          const std::vector<std::filesystem::path>& files,
                                                                          const std::string& text_field, bool warns);

}  // namespace rhea
