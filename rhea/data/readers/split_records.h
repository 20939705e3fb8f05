// The rows of one file that belong to one split.
#pragma once

#include "rhea/core/json_view.h"
#include "rhea/data/readers/record_reader.h"

namespace rhea {

inline constexpr const char* kSplitColumn = "split";

// Returns the value of that column in lower case; nothing if the record has none.
std::optional<std::string> split_of_record(const JsonView& record);

// A record without a value there is for training.
bool is_in_split(const JsonView& record, const std::string& split);
bool is_training_split(const std::string& split);

// Passes on the records of the split file.sheet. Throws UsageError if there is none.
std::unique_ptr<RecordReader> only_split(const SourceFile& file, std::unique_ptr<RecordReader> records);

// Reads all records, and counts by their split those that only_split() passes over. Returns none for any other reader.
std::map<std::string, std::int64_t> count_other_splits(RecordReader& records);

}  // namespace rhea
