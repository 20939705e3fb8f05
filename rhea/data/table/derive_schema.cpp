#include "rhea/data/table/derive_schema.h"

#include "rhea/core/did_you_mean.h"
#include "rhea/core/lower_case.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/split_records.h"
#include "rhea/data/readers/tables/table_reader.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/table/predicted_sheet.h"
#include "rhea/data/table/row_key.h"
#include "rhea/data/table/table_example.h"
#include "rhea/data/table/table_format.h"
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

// Looks in one file, or in all.
void require_columns_in(const TableRecords& rows, std::optional<std::size_t> file, ColumnNames missing, std::string_view key) {
  const std::string path = rows.files().at(file.value_or(0)).path.string();
  ColumnNames present;
  const auto look = [&](const JsonView& record) {
    std::erase_if(missing, [&](const std::string& name) {
      return find_field(record, name) || (key == "dataset.outputs" && has_predicted_column(record, name));
    });
    if (present.empty()) {
      present = other_columns(record, {});
    }
    return !missing.empty();
  };
  if (file) {
    rows.visit_file(*file, look);
  } else {
    rows.visit(look);
  }
  if (present.empty()) {
    fail_usage("{}: {} needs rows with named columns, as in .csv, .xlsx, .jsonl or .parquet", path, key);
  }
  if (!missing.empty()) {
    std::string advice = suggestion(nearest_names(missing.front(), present));
    if (advice.empty() && is_sheet(rows.files().front().kind)) {
      advice = fmt::format(". A header must be among the first {} rows", kHeaderSearchRows);
    }
    fail_usage("{}: there is no column {:?} ({}) among {:?}{}", path, missing.front(), key, fmt::join(present, ", "), advice);
  }
}

void apply_empty_rows(const std::string& setting, TableSpec& table) {
  if (setting == "answer" && table.outputs.size() == 1) {
    fail_usage("dataset.empty_rows=answer needs several outputs. In the only one, write a word such as none");
  }
  if (setting != "auto") {
    table.skips_empty_rows = setting == "skip";
  }
  for (OutputColumn& column : table.outputs) {
    column.may_be_empty = column.may_be_empty || setting == "answer";
  }
}

// A declaration holds in later rounds too, whatever their rows show.
std::map<std::string, ColumnKind> declared_kinds(const DatasetConfig& dataset, const ColumnNames& outputs,
                                                 const TableSpec& earlier) {
  std::map<std::string, ColumnKind> kinds = parse_output_kinds(dataset.output_kinds);
  for (const std::string& name : outputs) {
    const auto names_it = [&name](const auto& entry) { return canonical_field_name(entry.first) == canonical_field_name(name); };
    if (earlier.rule(name).is_declared && std::ranges::none_of(kinds, names_it)) {
      kinds[name] = earlier.rule(name).kind;
    }
  }
  return kinds;
}

// The cell of a skipped row must not become a label. Throws UsageError if all rows are skipped.
void visit_understood_rows(const TableRecords& rows, const DatasetConfig& dataset, const ColumnNames& outputs,
                           const std::function<void(const JsonView&, const SourceFile&)>& visit) {
  std::string first_defect;
  bool has_rows = false;
  for (std::size_t file = 0; file < rows.files().size(); ++file) {
    rows.visit_file(file, [&](const JsonView& record) {
      const std::string defect = mark_of_row(record, dataset.inputs, outputs, dataset.column_map);
      if (defect.empty()) {
        has_rows = true;
        visit(record, rows.files()[file]);
      } else if (first_defect.empty()) {
        first_defect = fmt::format("{}: {}", record.file(), defect);
      }
      return true;
    });
  }
  if (!has_rows && !first_defect.empty()) {
    fail_usage("{}, as in all other rows", first_defect);
  }
}

}  // namespace

TableSpec derive_table_spec(const DatasetConfig& dataset, const std::set<std::uint64_t>& held_out) {
  const auto rows = table_records(dataset);
  const ColumnNames names = expand_outputs(*rows, dataset);
  const DatasetSpec known = spec_of(dataset);
  const TableSpec& earlier = known.earlier.table;
  ColumnNames unknown = names;
  std::erase_if(unknown, [&](const std::string& name) {
    const OutputColumn* column = earlier.find_output(name);
    return column != nullptr && column->may_be_empty;  // JSON records may all leave it out
  });
  require_columns_in(*rows, std::nullopt, unknown, "dataset.outputs");
  TableSurvey survey(dataset.inputs, names);
  visit_understood_rows(*rows, dataset, names, [&](const JsonView& record, const SourceFile& file) {
    survey.add(record, /*has_types=*/!is_sheet(file.kind), held_out);
  });
  TableSpec table = survey.spec(earlier, known.writes_nulls);
  survey.describe_columns(table, earlier, declared_kinds(dataset, names, earlier));
  apply_empty_rows(dataset.empty_rows, table);
  table.writes_lines = dataset.response_form == "lines" && names.size() > 1;
  if (dataset.response_form == "lines" && !may_have_several_outputs(dataset)) {
    fail_usage("dataset.response_form=lines needs several outputs, since a single one is written as plain text. Set it to json");
  }
  table.key = choose_row_key(*rows, table, earlier);
  return table;
}

ColumnNames empty_inputs(const TableRecords& rows, const TableSpec& schema) {
  ColumnNames empty = schema.inputs;
  rows.visit([&empty](const JsonView& record) {
    std::erase_if(empty, [&record](const std::string& name) { return !table_cell(record, name).empty(); });
    return !empty.empty();
  });
  return empty;
}

void require_table_columns(const TableRecords& rows, const TableSpec& schema) {
  for (std::size_t file = 0; file < rows.files().size(); ++file) {
    ColumnNames needed;
    for (const OutputColumn& column : schema.outputs) {
      if (is_sheet(rows.files()[file].kind) || !column.may_be_empty) {
        needed.push_back(column.name);
      }
    }
    require_columns_in(rows, file, schema.inputs, "dataset.inputs");
    require_columns_in(rows, file, needed, "dataset.outputs");
  }
}

std::vector<OutputColumn> unseen_labels(const TableRecords& rows, const TableSpec& schema) {
  std::vector<OutputColumn> columns = schema.outputs;
  for (OutputColumn& column : columns) {
    column.values = column.values.empty() ? schema.rule(column.name).labels : column.values;
  }
  const auto has_none = [](const OutputColumn& column) { return column.values.empty(); };
  const ColumnNames outputs = schema.output_names();
  rows.visit([&](const JsonView& record) {
    const std::vector<std::string> cells = labelled_cells(record, labelled_columns(record, outputs));
    for (std::size_t i = 0; i < columns.size(); ++i) {
      const ColumnRule& rule = schema.rule(columns[i].name);
      const std::string cell = plain_label(cells[i]);
      for (const std::string& own : rule.kind == ColumnKind::kSet ? labels_of_cell(cell, rule.separator) : std::set{cell}) {
        const std::string lower = lower_case(own);
        std::erase_if(columns[i].values, [&lower](const std::string& label) { return lower_case(plain_label(label)) == lower; });
      }
    }
    return !std::ranges::all_of(columns, has_none);
  });
  std::erase_if(columns, has_none);
  return columns;
}

ColumnNames expand_outputs(const TableRecords& rows, const DatasetConfig& dataset) {
  const ColumnNames& inputs = dataset.inputs;
  ColumnNames outputs = dataset.outputs;
  constexpr std::size_t kMostOutputs = 512;
  if (std::erase(outputs, "*") > 0) {
    const ColumnNames excluded =
        joined_names(inputs, {rows.files().front().weight_column, dataset.split.empty() ? "" : kSplitColumn});
    bool has_rows = false;
    rows.visit([&](const JsonView& record) {
      has_rows = true;
      outputs =
          joined_names(outputs, other_columns(record, joined_names(joined_names(excluded, outputs), prediction_columns(record))));
      return outputs.size() <= kMostOutputs;
    });
    if (!has_rows) {
      fail_usage("{}: the table has no rows", fmt::join(dataset.path, ", "));
    }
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

}  // namespace rhea
