#include "rhea/data/table/table_format.h"

#include "rhea/chat/messages.h"
#include "rhea/core/failure.h"
#include "rhea/core/text.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/split_records.h"
#include "rhea/data/sample_formats/column_advice.h"
#include "rhea/data/sample_formats/logs/logged_reply.h"
#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/sample_formats/record_marks.h"
#include "rhea/data/sample_formats/sample_format.h"
#include "rhea/data/table/predicted_sheet.h"
#include "rhea/data/table/row_key.h"
#include "rhea/data/table/table_example.h"
#include "rhea/data/table/table_records.h"
#include "rhea/hub/bodies/members.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

constexpr std::string_view kProbedRow = "RheaProbeRow";
constexpr std::string_view kProbedCells = "RheaProbeCells";

// Leaves out what only decoding uses, so that training and evaluation share their cached tokens.
std::string describe_table_layout(TableSpec spec) {
  for (OutputColumn& column : spec.outputs) {
    column = {.name = column.name, .type = column.type, .is_slot = column.is_slot, .values = LabelSpellings(column).identity()};
  }
  spec.copied.clear();
  const bool reads_predictions = !std::exchange(spec.rules, {}).empty();
  return table_spec_json(spec) + (reads_predictions ? " or predictions" : "");
}

// Beside a response, the marks count as in a chat. Beside other outputs, a status is about the row's subject.
bool is_one_response(std::span<const std::string> outputs) {
  return outputs.size() == 1 && is_one_of_fields(outputs.front(), kResponseNames);
}

// Returns the column that may say that the row's call has failed; empty if none does, or if the row is skipped anyway.
std::string unclear_mark_of_row(const JsonView& record, const DatasetConfig& dataset) {
  std::vector<std::string> used = dataset.inputs;
  used.push_back(dataset.outputs.front());
  const std::string response = field_text(record, used.back());
  for (const std::string& name : other_columns(record, used)) {
    // A cancelled call leaves no response, but a cancelled ticket does.
    if (is_unclear_mark(record, name) && !is_spelling_of(field_text(record, name), {"cancelled", "canceled", "expired"})) {
      const bool is_used = !response.empty() && mark_of_row(record, dataset.inputs, dataset.outputs, {}).empty();
      return is_used && !is_predicted_text(record, response) ? name : "";
    }
  }
  return {};
}

}  // namespace

std::string mark_of_row(const JsonView& record, std::vector<std::string> inputs, std::span<const std::string> outputs,
                        const std::vector<std::string>& column_map) {
  for (const std::string& column : outputs) {
    if (std::string defect = enclosing_reply_defect(record, column); !defect.empty()) {
      return defect;
    }
    if (is_predicted_text(record, field_text(record, column))) {
      return {};
    }
    inputs.push_back(column);
  }
  if (outputs.size() == 1) {
    reject_unplaced_draft(record, outputs.front());
  }
  std::vector<std::string> unused = other_columns(record, inputs);
  if (!column_map.empty()) {
    const ColumnMap columns(column_map);
    std::erase_if(unused, [&columns](const std::string& name) {  // a table's label is data, unless it is the mark
      return is_one_of_fields(name, kPreferenceLabelNames) &&
             canonical_field_name(name) != canonical_field_name(columns.column_of("mark"));
    });
    return marked_defect(record, unused, columns, {});
  }
  std::erase_if(unused, [&record](const std::string& name) { return is_unclear_mark(record, name); });
  const bool has_response = is_one_response(outputs) && !field_text(record, outputs.front()).empty();
  return has_response ? failure_defect(record, unused) : ending_defect(record, unused);
}

void reject_unclear_marks(const DatasetConfig& dataset) {
  if (!is_one_response(dataset.outputs) || !dataset.column_map.empty()) {
    return;
  }
  std::string place;
  std::string column;
  const auto has_none = [&](const JsonView& record) {
    column = unclear_mark_of_row(record, dataset);
    place = column.empty() ? "" : record.file();
    return column.empty();
  };
  failure_of([&] { table_records(dataset)->visit(has_none); });  // building the dataset reports a damaged record, with advice
  if (!column.empty()) {
    fail_unclear_mark(place, column, ColumnMap(dataset.column_map));
  }
}

TableFormat::TableFormat(TableSpec spec, const TableSpec& in_file, ChatRenderer renderer, std::vector<std::string> column_map)
    : SampleFormat(fmt::format("table {} from {} and {}{}, {}", describe_table_layout(spec), in_file.inputs,
                               in_file.output_names(), fmt::join(column_map, " "), renderer.describe())),
      spec_(std::move(spec)),
      inputs_(in_file.inputs),
      outputs_(in_file.output_names()),
      column_map_(std::move(column_map)),
      spellings_(spec_.outputs.begin(), spec_.outputs.end()),
      renderer_(std::move(renderer)) {}

RecordSamples TableFormat::read_samples(const JsonView& record) const {
  const TableExample row = read(record);
  if (const std::string defect = defect_of(row); !defect.empty()) {
    return skipped_record(defect);
  }
  Sample sample = render(row, record.file());
  std::vector<std::string> known = named_columns();
  known.emplace_back(kSplitColumn);
  std::ranges::move(prediction_columns(record), std::back_inserter(known));
  sample.unused_fields = other_columns(record, known);
  if (output_columns(record) != outputs_) {
    sample.warnings.emplace(
        "outputs are missing, so their predicted_NAME count as the right answer. "
        "Remove rows that you have not checked, or the model is scored against itself");
  }
  return {.samples = {std::move(sample)}, .hashes = hash_prompt(record)};
}

PromptHashes TableFormat::hash_prompt(const JsonView& record) const {
  const TableExample row = read_cells(record);
  PromptHashes hashes = hash_exchange(row.prompt, table_response(spec_, row.prompt, row.cells));
  hashes.row = hash_of_cells(record, spec_.key.columns);
  hashes.inputs = hash_of_cells(record, inputs_);
  hashes.text_key = spec_.key.is_text ? hashes.row : hashes.inputs;
  return hashes;
}

std::vector<std::string> TableFormat::named_columns() const {
  std::vector<std::string> names = inputs_;
  names.insert(names.end(), outputs_.begin(), outputs_.end());
  return names;
}

// Where an empty row is an answer, a prediction beside it is a mistake.
std::vector<std::string> TableFormat::output_columns(const JsonView& record) const {
  return spec_.rules.empty() ? outputs_ : labelled_columns(record, outputs_, spec_.skips_empty_rows);
}

TableExample TableFormat::read(const JsonView& record) const {
  TableExample row = read_cells(record);
  row.mark = mark_of_row(record, inputs_, output_columns(record), column_map_);
  return row;
}

TableExample TableFormat::read_cells(const JsonView& record) const {
  std::vector<std::string> cells =
      spec_.rules.empty() ? table_cells(record, outputs_) : labelled_cells(record, output_columns(record));
  for (std::size_t i = 0; i < cells.size(); ++i) {
    const std::string label = spellings_[i].label_of(cells[i]);
    cells[i] = spec_.rule(spec_.outputs[i].name).kind == ColumnKind::kSet ? plain_label(label) : label;
  }
  return {.prompt = table_prompt(spec_.inputs, table_cells(record, inputs_)), .cells = std::move(cells)};
}

Sample TableFormat::render(const TableExample& row, const std::string& place) const {
  return render_exchange(row.prompt, written_response(spec_, row.prompt, row.cells), place);
}

std::pair<std::string, std::string> TableFormat::text_around_prompt() const {
  std::string text = render_exchange(kProbedRow, kProbedCells, "a table's row").text;
  text.resize(std::min(text.size(), text.find(kProbedCells)));
  const std::size_t begin = text.find(kProbedRow);
  if (begin == std::string::npos) {
    return {};
  }
  return {text.substr(0, begin), text.substr(begin + kProbedRow.size())};
}

bool TableFormat::has_bare_responses(const Tokenizer& tokenizer) const {
  const Sample sample = render_exchange(kProbedRow, kProbedCells, "a table's row");
  if (!sample.targets || sample.targets->empty()) {
    return false;
  }
  const std::string_view written = trimmed(std::string_view(sample.text).substr(sample.targets->front().begin));
  if (!written.starts_with(kProbedCells)) {
    return false;
  }
  const std::vector<std::int32_t> end = tokenizer.encode_with_special_tokens(trimmed(written.substr(kProbedCells.size())));
  return !end.empty() && tokenizer.is_special(end.front());
}

Sample TableFormat::render_exchange(std::string_view prompt, std::string_view response, const std::string& place) const {
  const std::vector messages = {make_message("user", prompt), make_message("assistant", response)};
  return renderer_.render({messages}, place);
}

std::string TableFormat::defect_of(const TableExample& row) const {
  if (!row.mark.empty()) {
    return row.mark;
  }
  if (const auto error = std::ranges::find_if(row.cells, is_spreadsheet_error); error != row.cells.end()) {
    return cell_defect("output", *error);
  }
  if (spec_.skips_empty_rows && std::ranges::all_of(row.cells, &std::string::empty)) {
    return "the row has no output. If that is the right answer, write a word such as none, or the model will never give it";
  }
  return cell_defect("input", row.prompt);
}

}  // namespace rhea
