// Tells a repository's data files from its scripts and notes by their extensions, as the datasets library does.
#pragma once

#include "rhea/data/files/find_sources.h"

#include <filesystem>
#include <string>
#include <vector>

namespace rhea {

// Returns the last extension in lower case, without the shard number that Apache Beam appends: ".jsonl-00000-of-00002".
std::string format_suffix(const std::filesystem::path& file);

SourceKind kind_of_suffix(std::string_view suffix);

inline bool holds_json(SourceKind kind) {
  return kind == SourceKind::kJsonLines || kind == SourceKind::kJson;
}

// Removes the files without the extension of a data format, unless that would leave none.
void keep_data_formats(std::vector<std::filesystem::path>& files);

// Keeps the files of the most frequent data format, if there is one. Repositories often hold the same records in several.
void keep_main_format(std::vector<std::filesystem::path>& files);

// Tells whether the name is that of a file of records. Unlike kind_of(), it accepts any name.
bool has_record_format(const std::filesystem::path& file);

// Tells whether datasets are published in this format. Source code is not.
bool has_data_format(const std::filesystem::path& file);

}  // namespace rhea
