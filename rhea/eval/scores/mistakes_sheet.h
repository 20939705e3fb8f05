// A table model's wrong rows as a sheet, with their places in the user's file.
#pragma once

#include "rhea/config/spec/table_spec.h"
#include "rhea/eval/confidence/confidence.h"
#include "rhea/eval/scores/run_task.h"

#include <filesystem>

namespace rhea {

inline constexpr const char* kMistakesName = "mistakes.csv";

// The record behind an example.
struct SourceRecord {
  std::string json = {};  // empty: unknown
  std::string file = {};  // of a table
  std::int64_t row = 0;   // as a spreadsheet numbers it; in other files the line or element
  std::string used = {};  // `json` with only the columns that the run used, which is all that results may show
};

// The surest mistakes come first, because those are often wrong labels. `confidences` may be empty.
void write_mistakes(const std::filesystem::path& folder, const TableSpec& table, std::span<const Outcome> outcomes,
                    std::span<const Confidence> confidences, std::span<const SourceRecord> records);

}  // namespace rhea
