#include "rhea/finetune/classifier/label_table.h"

#include "rhea/config/spec/dataset_spec.h"
#include "rhea/core/failure.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/log.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/split_records.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/sample_formats/column_advice.h"
#include "rhea/data/sample_formats/column_map.h"
#include "rhea/data/survey.h"
#include "rhea/data/table/derive_schema.h"
#include "rhea/data/table/predicted_sheet.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/data/table/table_example.h"
#include "rhea/data/table/table_format.h"
#include "rhea/eval/constraints/forbidden_answers.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/finetune/plan/own_splits.h"
#include "rhea/train/build_dataset.h"
#include "rhea/train/builders/dataset.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>

namespace rhea {
namespace {

struct ColumnValues {
  std::string name;
  std::set<std::uint64_t> values = {};
  std::int64_t filled = 0;
  bool is_nested = false;

  // Most rows share their label with another.
  [[nodiscard]] bool may_be_labels() const { return values.size() > 1 && 3 * std::ssize(values) <= 2 * filled; }
};

std::string names_setting(std::string_view key, const std::vector<std::string>& names) {
  return columns_setting(key, std::vector<std::string_view>(names.begin(), names.end()));
}

std::string command_for(std::string_view recipe, const ClassifierConfig& config, const std::vector<std::string>& inputs,
                        const std::vector<std::string>& outputs) {
  std::string command = fmt::format("rhea {} {} {}", recipe, shell_setting("model.path", config.model.path),
                                    names_setting("dataset.path", config.dataset.path));
  if (!outputs.empty()) {
    command += fmt::format(" {} {}", names_setting("dataset.inputs", inputs), names_setting("dataset.outputs", outputs));
  }
  return command;
}

void count_cell(const JsonView& record, ColumnValues& column) {
  if (const std::string cell = table_cell(record, column.name); !cell.empty()) {
    column.values.insert(xxh64(cell));
    ++column.filled;
  }
}

// Leaves out what `rhea predict` has added.
std::vector<ColumnValues> survey_columns(const DatasetConfig& dataset) {
  constexpr std::size_t kMostColumns = 512;
  std::vector<ColumnValues> columns;
  table_records(dataset)->visit([&columns](const JsonView& record) {
    std::vector<std::string> unused = prediction_columns(record);
    unused.emplace_back(kSplitColumn);
    for (const std::string& name : other_columns(record, unused)) {
      const auto known = std::ranges::find(columns, name, &ColumnValues::name);
      ColumnValues& column = known != columns.end() ? *known : columns.emplace_back(ColumnValues{.name = name});
      const std::optional<JsonView> field = record.find(name);
      column.is_nested = column.is_nested || (field && (field->is_array() || field->is_object()));
      count_cell(record, column);
    }
    return columns.size() <= kMostColumns;
  });
  std::erase_if(columns, [](const ColumnValues& column) { return column.filled == 0; });
  return columns;
}

bool is_named_label(const ColumnValues& column) {
  return canonical_field_name(column.name) == "label";
}

// Such as "topic_id".
bool may_be_label_codes(const ColumnValues& column) {
  constexpr auto kEndings = std::to_array<std::string_view>({"id", "idx", "index", "no", "nr"});
  const std::vector<std::string> words = singular_words(column.name);
  return words.size() > 1 && is_one_of_fields(words.back(), kEndings) && column.may_be_labels();
}

// Leaves out dates, and ids that are not the labels. Where only the labels would remain, a column such as "url" is the input.
std::vector<ColumnValues> without_metadata(std::vector<ColumnValues> all) {
  std::vector<ColumnValues> others = all;
  const bool has_label = std::ranges::any_of(all, is_named_label);
  std::erase_if(others, [has_label](const ColumnValues& column) {
    return is_metadata_field(column.name) && (has_label || !may_be_label_codes(column));
  });
  const bool lacks_input = others.size() == 1 && !others.front().is_nested && others.front().may_be_labels();
  return lacks_input ? all : others;
}

[[noreturn]] void reject_other_data(const ClassifierConfig& config, std::vector<ColumnValues> columns = {}) {
  const bool has_pairs = has_preference_pairs(config.dataset);
  std::ranges::stable_sort(columns, {}, &ColumnValues::is_nested);
  std::vector<std::string> inputs;
  std::vector<std::string> outputs;
  if (columns.size() > 1 && failure_of([&config] { resolve_format(config.dataset); })) {
    std::ranges::transform(columns.begin(), columns.end() - 1, std::back_inserter(inputs), &ColumnValues::name);
    outputs = {columns.back().name};
  }
  fail_usage("rhea classifier needs a table with a column of labels. To train on this data: {}",
             command_for(has_pairs ? "dpo" : "finetune", config, inputs, outputs));
}

// A third column might give the label away, so only the user can make it an input.
void choose_columns(ClassifierConfig& config) {
  DatasetConfig& dataset = config.dataset;
  const auto is_table_file = [](const SourceFile& file) { return is_records(file.kind); };
  if (!std::ranges::all_of(dataset_files(dataset, dataset.path), is_table_file) || has_preference_pairs(dataset)) {
    reject_other_data(config);
  }
  const std::vector<ColumnValues> all = without_metadata(survey_columns(dataset));
  std::vector<ColumnValues> columns = all;
  const bool has_nested = std::erase_if(columns, [](const ColumnValues& column) { return column.is_nested; }) > 0;
  if (all.size() < 2 && failure_of([&dataset] { resolve_format(dataset); })) {
    fail_usage("{} has {}, but a classifier needs a column of texts and one of labels", dataset.path.front(),
               all.empty() ? "no filled rows" : fmt::format("only the filled column {:?}", all.front().name));
  }
  if (columns.size() < 2 || (has_nested && std::ranges::none_of(columns, is_named_label))) {
    reject_other_data(config, all);
  }
  const auto rank = [](const ColumnValues& column) {
    return std::tuple(column.values.size() < 2, !is_named_label(column), column.values.size());
  };
  std::ranges::stable_sort(columns, {}, rank);
  const std::vector<std::string> outputs = {columns.front().name};
  const std::vector<std::string> inputs = {columns.back().values.size() > 1 ? columns.back().name : columns[1].name};
  if (columns.size() > 2 || has_nested) {
    fail_usage("the table has more than two columns, so name the inputs and the labels, as in: {}",
               command_for("classifier", config, inputs, outputs));
  }
  dataset.inputs = inputs;
  dataset.outputs = outputs;
  log_info("learning the column {:?} from {:?} (dataset.outputs, dataset.inputs)", outputs.front(), inputs.front());
}

void require_labels(const ClassifierConfig& config, const TableSpec& table) {
  const DatasetConfig& dataset = config.dataset;
  const std::string other = command_for("finetune", config, dataset.inputs, table.output_names());
  if (table.outputs.size() > 1) {
    fail_usage("rhea classifier learns one column, but dataset.outputs has {}. To learn them together: {}", table.outputs.size(),
               other);
  }
  const std::string& name = table.outputs.front().name;
  const ColumnRule& rule = table.rule(name);
  if (rule.is_declared && rule.kind != ColumnKind::kLabel) {
    fail_usage("dataset.output_kinds declares {:?} as {}, and not as label. To learn that: {} {}", name, name_of(rule.kind),
               other, names_setting("dataset.output_kinds", dataset.output_kinds));
  }
  ColumnValues column{.name = name};
  table_records(dataset)->visit([&](const JsonView& record) {
    column.name = labelled_columns(record, {name}).front();
    count_cell(record, column);
    return true;
  });
  const bool is_list = rule.kind == ColumnKind::kSet || table.outputs.front().type == CellType::kJson;
  if (!rule.is_declared && (is_list || (column.values.size() > 1 && !column.may_be_labels()))) {
    fail_usage("the column {:?} holds {}. To learn it: {}\nIf each value is one label, add {}", name,
               is_list ? "lists" : "mostly values that occur once", other,
               shell_setting("dataset.output_kinds", name + "=label"));
  }
}

}  // namespace

void resolve_label_table(ClassifierConfig& config, const KeyTable& keys) {
  DatasetConfig& dataset = config.dataset;
  if (dataset.path.empty() || dataset.inputs.empty() != dataset.outputs.empty()) {
    return;  // check() says what is missing
  }
  if (dataset.outputs.empty()) {
    choose_columns(config);
  }
  survey_dataset(dataset);
  if (adopt_own_splits(config, keys, /*may_choose_validation=*/false)) {
    survey_dataset(dataset);
  }
  const TableSpec guessed = derive_table_spec(dataset);
  require_table_columns(*table_records(dataset), guessed);
  require_labels(config, guessed);
  dataset.output_kinds = {guessed.outputs.front().name + "=label"};
  survey_dataset(dataset);
  DatasetSpec spec = spec_of(dataset);
  spec.table = derive_table_spec(dataset);
  set_spec(dataset, std::move(spec));
}

// A format needs some chat template, which the base may lack.
std::vector<LabelledRow> read_labelled_rows(DatasetConfig dataset, const Tokenizer& tokenizer) {
  const auto records = table_records(dataset);
  dataset.chat_template = std::filesystem::path(dataset.cache_folder) / "plain.jinja";
  write_file_atomically(dataset.chat_template, "{% for message in messages %}{{ message.content }}\n{% endfor %}");
  const auto format = build_format(resolve_format(dataset), tokenizer);
  const auto& table = dynamic_cast<const TableFormat&>(*format);
  require_table_columns(*records, table.spec());
  std::vector<LabelledRow> rows;
  rows_of_table(records, table)([&](const TableExample& row, const std::string& /*place*/) {
    rows.push_back({.text = row.prompt, .label = table_response(table.spec(), row.prompt, row.cells)});
  });
  return rows;
}

std::uint64_t hash_of_words(const std::string& text) {
  const std::vector<std::string> words = words_of(text);
  return xxh64(words.empty() ? text : fmt::to_string(fmt::join(words, " ")));
}

}  // namespace rhea
