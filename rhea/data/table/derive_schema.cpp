#include "rhea/data/table/derive_schema.h"

#include "rhea/chat/normalize/content_checks.h"
#include "rhea/core/did_you_mean.h"
#include "rhea/core/log.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/tables/table_reader.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/sample_formats/detect_format.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/table/table_example.h"
#include "rhea/data/table/table_survey.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

using ColumnNames = std::vector<std::string>;

ColumnNames joined_names(ColumnNames first, const ColumnNames& second) {
  first.insert(first.end(), second.begin(), second.end());
  return first;
}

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

TableSpec derive_table_spec(const DatasetConfig& dataset, const std::set<std::uint64_t>& held_out) {
  const std::vector<SourceFile> files = dataset_files(dataset, dataset.path);
  const ColumnNames& inputs = dataset.inputs;
  const ColumnNames names = expand_outputs(files, inputs, dataset.outputs);
  const ColumnNames header = joined_names(inputs, names);
  const TableSpec earlier = dataset.earlier_table_schema.empty() ? TableSpec() : parse_table_spec(dataset.earlier_table_schema);
  ColumnNames unknown = names;
  std::erase_if(unknown, [&](const std::string& name) {
    const OutputColumn* column = earlier.find_output(name);
    return column != nullptr && column->may_be_empty;  // JSON records may all leave it out
  });
  require_columns_in(files, header, unknown, "dataset.outputs");
  TableSurvey survey(inputs, names);
  for (const SourceFile& file : files) {
    visit_records(std::span(&file, 1), header, [&](const JsonView& record) {
      survey.add(record, /*has_types=*/!is_sheet(file.kind), held_out);
      return true;
    });
  }
  return survey.spec(earlier, dataset.writes_null_slots);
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
