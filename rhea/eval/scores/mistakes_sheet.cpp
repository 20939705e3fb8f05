#include "rhea/eval/scores/mistakes_sheet.h"

#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/storage.h"
#include "rhea/data/pictures/picture_store.h"
#include "rhea/data/readers/tables/csv_text.h"
#include "rhea/data/table/predicted_sheet.h"
#include "rhea/data/table/table_example.h"
#include "rhea/eval/scores/column_scores.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

using SheetRow = std::vector<std::string>;

std::string sheet_line(SheetRow cells) {
  for (std::string& cell : cells) {
    cell = csv_cell(without_formula(cell));
  }
  return fmt::format("{}\r\n", fmt::join(cells, ","));
}

SheetRow columns_of_records(std::span<const SourceRecord> records) {
  JsonParser parser;
  SheetRow columns;
  for (SourceRecord record : records) {
    if (!record.used.empty()) {
      std::ranges::move(other_columns(parser.parse(record.file, record.used), columns), std::back_inserter(columns));
    }
  }
  return columns;
}

SheetRow mistakes_header(const SheetRow& columns, const TableSpec& table) {
  SheetRow header = {"file", "row"};
  std::ranges::transform(table.outputs, std::back_inserter(header),
                         [](const OutputColumn& output) { return kPredictedPrefix + output.name; });
  header.emplace_back("confidence");
  for (std::string& name : header) {
    name.insert(0, std::ranges::count(columns, name) > 0 ? "rhea_" : "");
  }
  header.insert(header.begin() + 2, columns.begin(), columns.end());
  return header;
}

// The user may have made notes in it since the scores beside it were written.
void keep_edited_sheet(const std::filesystem::path& sheet) {
  namespace fs = std::filesystem;
  const fs::path scores = sheet.parent_path() / "results.json";
  if (fs::exists(scores) && fs::last_write_time(sheet) <= fs::last_write_time(scores)) {
    return;
  }
  fs::path kept = sheet;
  for (int number = 1; fs::exists(kept); ++number) {
    kept.replace_filename(fmt::format("mistakes-{}.csv", number));
  }
  rename_path(sheet, kept);
  log_info("the earlier {} is now {}", kMistakesName, kept.string());
}

}  // namespace

void write_mistakes(const std::filesystem::path& folder, const TableSpec& table, std::span<const Outcome> outcomes,
                    std::span<const Confidence> confidences, std::span<const SourceRecord> records) {
  const SheetRow columns = columns_of_records(records);
  std::multimap<double, std::string, std::greater<>> lines;
  JsonParser parser;
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    SourceRecord record = records[i];
    if (outcomes[i].correct || is_all_declared_prose(table) || record.used.empty()) {
      continue;
    }
    SheetRow row = {record.file, std::to_string(record.row)};
    std::ranges::transform(table_cells(parser.parse(record.file, record.used), columns), std::back_inserter(row),
                           with_picture_paths);
    std::ranges::move(cells_of_response(table, outcomes[i].text).value_or(SheetRow(table.outputs.size())),
                      std::back_inserter(row));
    row.push_back(confidences.empty() ? "" : fmt::format("{:.4f}", confidences[i].response));
    lines.emplace(confidences.empty() ? 0 : confidences[i].response, sheet_line(row));
  }
  std::string text = "\xEF\xBB\xBF" + sheet_line(mistakes_header(columns, table));  // Excel needs the mark to read UTF-8
  for (const auto& [confidence, line] : lines) {
    text += line;
  }
  if (path_exists(folder / kMistakesName) && read_file(folder / kMistakesName) != text) {
    keep_edited_sheet(folder / kMistakesName);
  }
  write_file_atomically(folder / kMistakesName, text);
}

}  // namespace rhea
