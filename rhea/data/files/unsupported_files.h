// Files in a folder that are not text: what a person who names the folder wants to happen with them.
//
// Pictures, sounds and films are skipped, with one warning. A document or an archive may hold the very text that is meant, so the
// folder is refused, with patterns that name the files that can be read. Beside local records, it is skipped instead.
#pragma once

#include "rhea/data/files/dataset_splits.h"

#include <filesystem>
#include <functional>
#include <string>
#include <vector>

namespace rhea {

void skip_media_files(const DatasetRoot& root, std::vector<std::filesystem::path>& files);

// Removes the documents and archives beside records, except spreadsheets and files that are named as records or as a split.
void skip_attachments(const DatasetRoot& root, std::vector<std::filesystem::path>& files);

// Throws UsageError for documents and archives beside files that can be read.
void reject_unsupported_files(const DatasetRoot& root, const std::vector<std::filesystem::path>& files);

// Whether files with this ending (".pdf") are documents or archives.
bool is_unsupported_suffix(const std::string& suffix);
bool is_unsupported_spreadsheet(const std::string& suffix);

bool is_media_file(const std::filesystem::path& file);
// Tells whether it is the metadata.csv, .jsonl or .parquet that lists the pictures beside it.
bool is_image_folder_metadata(const std::filesystem::path& file);

// Tells whether it is a script, a log or settings, which a dataset may have beside its records.
bool is_tooling_file(const std::filesystem::path& file);

// Returns "a.sh, b.sh, c.sh and 2 more".
std::string some_file_names(const DatasetRoot& root, const std::vector<std::filesystem::path>& files);

// Removes the markers of Spark and Hadoop, checksums, and beside records also scripts, logs and settings. Throws UsageError for
// any other text beside records, which may be notes as well as data.
void skip_stray_files(const DatasetRoot& root, std::vector<std::filesystem::path>& files, bool warns);

// Removes and returns them.
std::vector<std::filesystem::path> take_files_if(std::vector<std::filesystem::path>& files,
                                                 const std::function<bool(const std::filesystem::path&)>& is_taken);

}  // namespace rhea
