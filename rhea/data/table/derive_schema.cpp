#include "rhea/data/table/derive_schema.h"

#include "rhea/chat/normalize/content_checks.h"
#include "rhea/core/did_you_mean.h"
#include "rhea/core/log.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/tables/table_reader.h"
#include "rhea/data/sample_formats/detect_format.h"
#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/table/table_example.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <unordered_set>

namespace rhea {
namespace {

using ColumnNames = std::vector<std::string>;

constexpr std::int64_t kRowsOfEvidence = 20;     // fewer show neither that a set is closed nor that a column is required
constexpr std::size_t kClosedSetBytes = 40'000;  // of all columns; the schema of a grammar may have 64 KiB

ColumnNames joined_names(ColumnNames first, const ColumnNames& second) {
  first.insert(first.end(), second.begin(), second.end());
  return first;
}

// Counts the cells of a column that are not empty.
struct CellCounts {
  std::int64_t filled = 0;
  std::int64_t quoted = 0;  // from the prompt

  void add(bool is_quoted) {
    ++filled;
    quoted += is_quoted ? 1 : 0;
  }
  [[nodiscard]] bool is_extracted() const { return 10 * quoted >= 8 * filled; }
};

struct ColumnSurvey {
  std::set<CellType> types;
  CellCounts all;
  CellCounts trained;
  std::map<std::string, std::int64_t> values;  // of the training rows, until they are too many
  std::size_t value_bytes = 0;

  void add_trained(const std::string& cell, bool is_quoted) {
    constexpr std::size_t kPunctuation = 4;
    trained.add(is_quoted);
    if (value_bytes <= kClosedSetBytes && ++values[cell] == 1) {
      value_bytes += cell.size() + kPunctuation;
    }
  }

  [[nodiscard]] CellType type() const {
    if (types.size() == 1) {
      return *types.begin();
    }
    if (types == std::set{CellType::kInteger, CellType::kNumber}) {
      return CellType::kNumber;
    }
    return types.contains(CellType::kJson) ? CellType::kJson : CellType::kText;
  }

  // The fraction of values seen once estimates how often the next one is new (Good 1953). What is copied from the prompt, and any
  // amount or date, can always be new.
  [[nodiscard]] bool is_closed() const {
    constexpr std::int64_t kRowsPerValue = 5;
    constexpr std::int64_t kRowsPerSingleton = 200;
    const auto singletons = std::ranges::count_if(values, [](const auto& entry) { return entry.second == 1; });
    const auto is_amount = [](const auto& entry) {
      return entry.first.find_first_not_of("0123456789.,:/-%$ ") == std::string::npos;
    };
    const auto needed = std::max({kRowsOfEvidence, kRowsPerValue * std::ssize(values), kRowsPerSingleton * singletons});
    return trained.filled >= needed && !trained.is_extracted() && !std::ranges::all_of(values, is_amount);
  }
};

class TableSurvey {
 public:
  TableSurvey(ColumnNames inputs, ColumnNames outputs)
      : inputs_(std::move(inputs)), outputs_(std::move(outputs)), columns_(outputs_.size()) {}

  // In a file with types, a string is text whatever it spells.
  void add(const JsonView& record, bool has_types, const std::set<std::uint64_t>& held_out) {
    const std::string prompt = table_prompt(inputs_, table_cells(record, inputs_));
    const std::vector<std::string> cells = table_cells(record, outputs_);
    if (prompt.empty() || std::ranges::any_of(cells, is_spreadsheet_error)) {
      return;
    }
    ++rows_;
    if (std::ranges::all_of(cells, &std::string::empty)) {
      return;
    }
    const PromptHashes hashes = hash_exchange(prompt, fmt::to_string(fmt::join(cells, "|")));
    const bool is_evidence = !held_out.contains(hashes.prompt) && trained_rows_.insert(hashes.example).second;
    for (std::size_t i = 0; i < cells.size(); ++i) {
      if (cells[i].empty()) {
        continue;
      }
      const bool is_quoted = find_quotation(prompt, cells[i]) != std::string::npos;
      columns_[i].types.insert(has_types && field_at(record, outputs_[i]).is_string() ? CellType::kText : type_of_text(cells[i]));
      columns_[i].all.add(is_quoted);
      if (is_evidence) {
        columns_[i].add_trained(cells[i], is_quoted);
      }
    }
  }

  [[nodiscard]] TableSchema schema() const {
    TableSchema result{.inputs = inputs_, .skips_empty_rows = false};
    std::size_t free_bytes = kClosedSetBytes;
    for (const ColumnSurvey& survey : columns_) {
      OutputColumn column{.name = outputs_[result.outputs.size()], .type = survey.type()};
      column.is_slot = outputs_.size() > 1 && survey.all.filled < rows_ && survey.all.is_extracted();
      const bool is_always_filled = survey.trained.filled >= std::max(kRowsOfEvidence, std::ssize(trained_rows_));
      column.may_be_empty = outputs_.size() > 1 && (column.is_slot || !is_always_filled);
      const bool lists_values = column.type == CellType::kBoolean || (column.type == CellType::kText && survey.is_closed());
      if (lists_values && survey.value_bytes <= free_bytes) {
        free_bytes -= survey.value_bytes;
        std::ranges::transform(survey.values, std::back_inserter(column.values), [](const auto& entry) { return entry.first; });
      }
      result.skips_empty_rows = result.skips_empty_rows || !column.is_slot;
      result.outputs.push_back(std::move(column));
    }
    return result;
  }

 private:
  ColumnNames inputs_;
  ColumnNames outputs_;
  std::vector<ColumnSurvey> columns_;
  std::int64_t rows_ = 0;
  std::unordered_set<std::uint64_t> trained_rows_;  // a duplicate is no evidence
};

void require_columns_in(std::span<const SourceFile> files, const ColumnNames& header, ColumnNames missing, std::string_view key) {
  ColumnNames present;
  visit_records(files, header, [&](const JsonView& record) {
    std::erase_if(missing, [&](const std::string& name) { return find_field(record, name).has_value(); });
    if (present.empty()) {
      present = other_columns(record, {});
    }
    return !missing.empty();
  });
  if (present.empty()) {
    fail_usage("{}: {} needs rows with named columns, as in .csv, .xlsx, .jsonl or .parquet", files.front().path.string(), key);
  }
  if (!missing.empty()) {
    fail_usage("{}: there is no column {:?} ({}) among {:?}{}", files.front().path.string(), missing.front(), key,
               fmt::join(present, ", "), suggestion(nearest_names(missing.front(), present)));
  }
}

ColumnNames expand_outputs(std::span<const SourceFile> files, const ColumnNames& inputs, ColumnNames outputs) {
  constexpr std::size_t kMostOutputs = 512;
  if (std::erase(outputs, "*") > 0) {
    const ColumnNames excluded = joined_names(inputs, {files.front().weight_column});
    visit_records(files, inputs, [&](const JsonView& record) {
      outputs = joined_names(outputs, other_columns(record, joined_names(excluded, outputs)));
      return outputs.size() <= kMostOutputs;
    });
  }
  if (outputs.empty() || outputs.size() > kMostOutputs) {
    fail_usage("dataset.outputs: expected 1 to {} columns beside the inputs, but found {}", kMostOutputs, outputs.size());
  }
  std::set<std::string> seen;
  for (const std::string& name : joined_names(inputs, outputs)) {
    if (!seen.insert(canonical_field_name(name)).second) {
      fail_usage("the column {:?} is named twice in dataset.inputs and dataset.outputs", name);
    }
  }
  return outputs;
}

}  // namespace

TableSchema derive_table_schema(std::span<const SourceFile> files, const ColumnNames& inputs, const ColumnNames& outputs,
                                const std::set<std::uint64_t>& held_out) {
  const ColumnNames names = expand_outputs(files, inputs, outputs);
  const ColumnNames header = joined_names(inputs, names);
  require_columns_in(files, header, names, "dataset.outputs");
  TableSurvey survey(inputs, names);
  for (const SourceFile& file : files) {
    visit_records(std::span(&file, 1), header, [&](const JsonView& record) {
      survey.add(record, /*has_types=*/!is_sheet(file.kind), held_out);
      return true;
    });
  }
  return survey.schema();
}

ColumnNames empty_inputs(std::span<const SourceFile> files, const TableSchema& schema) {
  ColumnNames empty = schema.inputs;
  visit_records(files, joined_names(schema.inputs, schema.output_names()), [&empty](const JsonView& record) {
    std::erase_if(empty, [&record](const std::string& name) { return !table_cells(record, ColumnNames{name}).front().empty(); });
    return !empty.empty();
  });
  return empty;
}

void warn_of_values_outside_sets(std::span<const SourceFile> files, const TableSchema& schema) {
  std::vector<OutputColumn> closed = schema.outputs;
  std::erase_if(closed, [](const OutputColumn& column) { return column.type != CellType::kText || column.values.empty(); });
  visit_records(files, joined_names(schema.inputs, schema.output_names()), [&closed](const JsonView& record) {
    std::erase_if(closed, [&record](const OutputColumn& column) {
      const std::string cell = table_cells(record, ColumnNames{column.name}).front();
      if (cell.empty() || is_spreadsheet_error(cell) || std::ranges::count(column.values, cell) > 0) {
        return false;
      }
      log_warning("{}: the column {:?} has values that the model cannot write, such as {:?}, because no training row had them",
                  record.file(), column.name, cell);
      return true;
    });
    return !closed.empty();
  });
}

void require_table_columns(std::span<const SourceFile> files, const TableSchema& schema) {
  const ColumnNames header = joined_names(schema.inputs, schema.output_names());
  for (const SourceFile& file : files) {
    ColumnNames needed;
    for (const OutputColumn& column : schema.outputs) {
      if (is_sheet(file.kind) || !column.may_be_empty) {
        needed.push_back(column.name);
      }
    }
    require_columns_in(std::span(&file, 1), header, schema.inputs, "dataset.inputs");
    require_columns_in(std::span(&file, 1), header, needed, "dataset.outputs");
  }
}

}  // namespace rhea
