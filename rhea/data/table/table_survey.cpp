#include "rhea/data/table/table_survey.h"

#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/table/predicted_sheet.h"
#include "rhea/data/table/table_example.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

constexpr std::size_t kBytesAroundValue = 4;

CellType common_cell_type(const std::set<CellType>& types) {
  if (types.size() == 1) {
    return *types.begin();
  }
  if (types == std::set{CellType::kInteger, CellType::kNumber}) {
    return CellType::kNumber;
  }
  return types.contains(CellType::kJson) ? CellType::kJson : CellType::kText;
}

void open_oversized_sets(std::vector<OutputColumn>& columns) {
  std::size_t free_bytes = kClosedSetBytes;
  for (OutputColumn& column : columns) {
    std::size_t bytes = 0;
    for (const std::string& value : column.values) {
      bytes += value.size() + kBytesAroundValue;
    }
    if (bytes <= free_bytes) {
      free_bytes -= bytes;
    } else {
      column.values.clear();
    }
  }
}

// Such values are responses, which may be private. Labels are part of a model's interface, and are shared with it.
bool are_sentences(const ValueCounts& values) {
  constexpr std::ptrdiff_t kSpacesOfSentence = 8;
  constexpr std::size_t kBytesOfSentence = 120;  // in a script without spaces
  std::size_t sentences = 0;
  for (const auto& [value, count] : values) {
    const bool may_be_text = count == 1 || value.find_last_of(".?!") + 1 == value.size();
    const bool is_sentence = std::ranges::count(value, ' ') > (may_be_text ? 2 : kSpacesOfSentence);
    sentences += (is_sentence && count == 1) || value.size() > kBytesOfSentence ? values.size() : std::size_t{is_sentence};
  }
  return 2 * sentences >= std::max<std::size_t>(values.size(), 1);
}

}  // namespace

void TableSurvey::CellCounts::add(bool is_quoted) {
  ++filled;
  quoted += is_quoted ? 1 : 0;
}

void TableSurvey::Column::add_trained(const std::string& cell, bool is_quoted) {
  trained.add(is_quoted);
  if (value_bytes <= kClosedSetBytes && ++values[plain_label(cell)] == 1) {
    value_bytes += cell.size() + kBytesAroundValue;
  }
}

// The fraction of values seen once estimates how often the next one is new (Good 1953). What is copied from the prompt, and any
// amount or date, can always be new.
bool TableSurvey::Column::is_closed() const {
  const auto singletons = std::ranges::count_if(values, [](const auto& entry) { return entry.second == 1; });
  const auto is_amount = [](const auto& entry) {
    const std::string& value = entry.first;
    const bool is_band = std::ranges::count(value, '-') == 1 && value.find('-') > 0 && value.find('-') < 4;  // 18-24
    return value.find_first_not_of("0123456789.,:/-%$ ") == std::string::npos && !is_band;
  };
  const auto needed = std::max(kRowsOfEvidence, kRowsPerSingleton * singletons);
  return trained.filled >= needed && !trained.is_extracted() && !std::ranges::all_of(values, is_amount) && !are_sentences(values);
}

bool TableSurvey::Column::stays_closed(const OutputColumn& earlier) const {
  constexpr std::int64_t kRowsPerAddedLabel = 10;  // the earlier rows count too
  ValueCounts added = values;
  for (const std::string& label : earlier.values) {
    added.erase(plain_label(label));
  }
  const auto singletons = std::ranges::count(added, 1, &ValueCounts::value_type::second);
  return !earlier.values.empty() && !are_sentences(added) && trained.filled >= kRowsPerAddedLabel * (singletons - 1);
}

std::vector<std::string> TableSurvey::Column::values_with(std::span<const std::string> earlier) const {
  std::set<std::string> both(earlier.begin(), earlier.end());
  std::set<std::string> known;
  std::ranges::transform(earlier, std::inserter(known, known.end()), plain_label);
  for (const auto& [value, count] : values) {
    if (!known.contains(value)) {
      both.insert(value);
    }
  }
  return {both.begin(), both.end()};
}

TableSurvey::TableSurvey(std::vector<std::string> inputs, std::vector<std::string> outputs)
    : inputs_(std::move(inputs)), outputs_(std::move(outputs)), columns_(outputs_.size()), slots_(outputs_.size()) {}

void TableSurvey::add(const JsonView& record, bool has_types, const std::set<std::uint64_t>& held_out) {
  const std::vector<std::string> columns = labelled_columns(record, outputs_);
  const auto is_text = [&](std::size_t output) { return has_types && field_at(record, columns[output]).is_string(); };
  const std::vector<std::string> cells = labelled_cells(record, columns);
  add_row(table_prompt(inputs_, table_cells(record, inputs_)), cells, is_text, held_out);
}

void TableSurvey::add_row(const std::string& prompt, std::span<const std::string> cells,
                          const std::function<bool(std::size_t)>& is_text, const std::set<std::uint64_t>& held_out) {
  if (prompt.empty() || std::ranges::any_of(cells, is_spreadsheet_error)) {
    return;
  }
  ++rows_;
  if (std::ranges::all_of(cells, &std::string::empty)) {
    return;
  }
  slots_.add(cells);
  const PromptHashes hashes = hash_exchange(prompt, fmt::to_string(fmt::join(cells, "|")));
  const bool is_evidence = !held_out.contains(hashes.prompt) && trained_rows_.insert(hashes.example).second;
  for (std::size_t i = 0; i < cells.size(); ++i) {
    if (cells[i].empty()) {
      continue;
    }
    const bool is_quoted = find_quotation(prompt, cells[i]) != std::string::npos;
    columns_[i].types.insert(is_text(i) ? CellType::kText : type_of_text(cells[i]));
    columns_[i].has_only_objects =
        columns_[i].has_only_objects && cells[i].starts_with('{') && type_of_text(cells[i]) == CellType::kJson;
    columns_[i].all.add(is_quoted);
    if (is_evidence) {
      columns_[i].add_trained(cells[i], is_quoted);
      columns_[i].kind.add(prompt, cells[i]);
    }
  }
}

OutputColumn TableSurvey::new_column(std::size_t output) const {
  const Column& survey = columns_[output];
  OutputColumn column{.name = outputs_[output],
                      .type = survey.has_only_objects && !survey.types.empty() && !survey.is_closed()
                                  ? CellType::kJson
                                  : common_cell_type(survey.types)};
  column.is_slot = outputs_.size() > 1 && survey.all.filled < rows_ && survey.all.is_extracted();
  const bool is_always_filled = survey.trained.filled >= std::max(kRowsOfEvidence, std::ssize(trained_rows_));
  column.may_be_empty = outputs_.size() > 1 && (column.is_slot || !is_always_filled);
  if (column.type == CellType::kBoolean || (column.type == CellType::kText && survey.is_closed())) {
    column.values = survey.values_with({});
  }
  return column;
}

OutputColumn TableSurvey::widened_column(std::size_t output, const OutputColumn& earlier, bool keeps_layout) const {
  const Column& survey = columns_[output];
  std::set<CellType> types = survey.types;
  types.insert(earlier.type);
  OutputColumn column{.name = earlier.name, .type = common_cell_type(types)};
  column.is_slot = keeps_layout ? earlier.is_slot : new_column(output).is_slot;
  const bool has_empty_cells = survey.trained.filled < std::ssize(trained_rows_);
  column.may_be_empty = outputs_.size() > 1 && (column.is_slot || earlier.may_be_empty || has_empty_cells);
  if (column.type == CellType::kBoolean || (column.type != CellType::kJson && survey.stays_closed(earlier))) {
    column.values = survey.values_with(earlier.values);
  }
  return column;
}

// These are candidates: the run tries them on the tokens of its training rows.
std::vector<std::string> TableSurvey::copied_columns(const TableSpec& spec, const TableSpec& earlier) const {
  constexpr std::int64_t kCopiesOfEvidence = 10;
  std::vector<std::string> copied;
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    const OutputColumn& column = spec.outputs[i];
    const CellCounts& cells = columns_[i].trained;
    const bool is_open = column.values.empty() && column.type != CellType::kJson && column.type != CellType::kBoolean;
    const bool is_new = earlier.find_output(column.name) == nullptr;
    const bool has_evidence = is_new ? cells.filled >= kCopiesOfEvidence : std::ranges::count(earlier.copied, column.name) > 0;
    const bool is_copy = cells.quoted == cells.filled || (cells.is_extracted() && !(is_new && columns_[i].kind.is_set()));
    if (is_open && has_evidence && is_copy) {
      copied.push_back(column.name);
    }
  }
  return copied;
}

TableSpec TableSurvey::spec(const TableSpec& earlier, bool writes_nulls) const {
  const bool keeps_layout = std::ranges::is_permutation(earlier.output_names(), outputs_);
  TableSpec result{.inputs = inputs_};
  for (std::size_t i = 0; i < outputs_.size(); ++i) {
    const OutputColumn* known = earlier.find_output(outputs_[i]);
    result.outputs.push_back(known == nullptr ? new_column(i) : widened_column(i, *known, keeps_layout));
  }
  open_oversized_sets(result.outputs);
  result.skips_empty_rows = !std::ranges::all_of(result.outputs, &OutputColumn::is_slot);
  result.copied = copied_columns(result, earlier);
  if (keeps_layout) {
    const auto earlier_place = [&earlier](const OutputColumn& column) { return earlier.find_output(column.name); };
    std::ranges::sort(result.outputs, {}, earlier_place);
    result.nulls = earlier.nulls;
    result.skips_empty_rows = earlier.rules.empty() ? result.skips_empty_rows : earlier.skips_empty_rows;
  } else if (writes_nulls && std::ranges::any_of(result.outputs, &OutputColumn::is_slot)) {
    result.nulls = slots_.null_slots(result);
  }
  return result;
}

}  // namespace rhea
