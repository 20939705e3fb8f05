// What can be learned about a dataset from its records, without a tokenizer.
#pragma once

#include "rhea/data/files/find_sources.h"

#include <span>

namespace rhea {

struct DetectedFormat {
  std::string name;         // "chat" or "text", a value of dataset.format
  std::string description;  // for the log
};

// Decides by the first record. Throws UsageError that proposes a column map if its fields match no schema.
DetectedFormat detect_format(std::span<const SourceFile> files, const std::vector<std::string>& column_map);

// Tells whether the first record has the fields chosen and rejected.
bool has_preference_fields(std::span<const SourceFile> files, const std::vector<std::string>& column_map);

// Returns the system message with which every conversation begins. Stops reading at the first conversation that differs.
std::optional<std::string> find_common_system_prompt(std::span<const SourceFile> files,
                                                     const std::vector<std::string>& column_map, bool reads_prompts = false);

// Returns the same for preference pairs.
std::optional<std::string> find_common_system_prompt_of_pairs(std::span<const SourceFile> files,
                                                              const std::vector<std::string>& column_map);

}  // namespace rhea
