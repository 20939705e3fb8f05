// Resolves dataset.format=auto: the format of the records, and which paths of a mixture are read in another way.
#pragma once

#include "rhea/config/dataset_config.h"
#include "rhea/config/read_options.h"
#include "rhea/config/spec/dataset_spec.h"
#include "rhea/data/sample_formats/detect_format.h"

namespace rhea {

struct DatasetLayout {
  DetectedFormat format = {};
  std::vector<std::string> paths = {};     // that have this format
  std::vector<std::string> texts = {};     // plain text beside chats
  std::vector<std::string> unmapped = {};  // chats with the usual field names, which lack those of dataset.column_map

  [[nodiscard]] bool is_mixed() const { return !texts.empty() || !unmapped.empty(); }
};

struct ResolvedDataset {
  DatasetConfig config;  // of layout.paths, with their format
  DatasetLayout layout;
};

// Identifies the files by path, size and time, with the settings that say how to read them.
std::uint64_t stamp_of(const DatasetConfig& dataset);
// Returns dataset.spec if it is about these files and settings, and else null: a recipe may have changed its config.
const DatasetSpec* current_spec(const DatasetConfig& dataset);

// Takes the format from the current_spec(), or else from the first record of each path. Throws UsageError for unknown columns,
// and for settings that the format does not use.
ResolvedDataset resolve_dataset(const DatasetConfig& dataset);

bool mixes_chats_and_text(const DatasetConfig& dataset);

// Returns the records of a chat dataset that list several right answers.
std::vector<AnswerList> answer_lists_of(const DatasetConfig& dataset);

SourceOptions source_options(const DatasetConfig& dataset, const std::vector<std::string>& paths,
                             std::shared_ptr<const SampleFormat> format = nullptr);

std::vector<SourceFile> dataset_files(const DatasetConfig& dataset, const std::vector<std::string>& paths);

}  // namespace rhea
