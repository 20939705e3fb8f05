// Finds the dataset's records behind the examples of a task.
#pragma once

#include "rhea/config/dataset_config.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/data/readers/document_reader.h"
#include "rhea/data/sample_formats/sample_format.h"
#include "rhea/eval/scores/mistakes_sheet.h"
#include "rhea/eval/tasks/task.h"

namespace rhea {

struct WholeRecords {
  std::shared_ptr<const SampleFormat> format = {};
  std::unique_ptr<DocumentReader> rows = {};  // with all columns. The hash of a row's text is its PromptHashes::record
};

// Both are null for plain text.
WholeRecords open_whole_records(const DatasetConfig& dataset, const Tokenizer& tokenizer);

// Returns each example's record with all of its columns, as a JSON object, or empty where it is not in `dataset`. Returns none
// for a task without responses, and for chats that are not small and local. `open` are the dataset's corpora if the caller has
// them, which saves mapping them again.
std::vector<SourceRecord> records_of_examples(const Task& task, const DatasetConfig& dataset, const Tokenizer& tokenizer,
                                              const Corpora& open = {});

// Does so for any size of dataset, and throws Error where it cannot be read.
std::vector<SourceRecord> require_records(const Task& task, const DatasetConfig& dataset, const Tokenizer& tokenizer,
                                          const Corpora& open);

}  // namespace rhea
