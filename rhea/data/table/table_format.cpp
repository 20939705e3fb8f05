#include "rhea/data/table/table_format.h"

#include "rhea/chat/messages.h"
#include "rhea/core/text.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/split_records.h"
#include "rhea/data/sample_formats/logs/logged_reply.h"
#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/sample_formats/record_marks.h"
#include "rhea/data/sample_formats/sample_format.h"
#include "rhea/data/table/predicted_sheet.h"
#include "rhea/data/table/row_key.h"
#include "rhea/data/table/table_example.h"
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

}  // namespace

std::string mark_of_row(const JsonView& record, std::vector<std::string> inputs, std::span<const std::string> outputs) {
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
  // Beside a response, the marks count as in a chat. Beside other outputs, a status is about the row's subject.
  const bool has_response =
      outputs.size() == 1 && is_one_of_fields(outputs.front(), kResponseNames) && !field_text(record, outputs.front()).empty();
  std::vector<std::string> unused = other_columns(record, inputs);
  std::erase_if(unused, [&](const std::string& name) {  // such a call leaves no response, but such a ticket does
    return is_spelling_of(name, {"status"}) && is_spelling_of(field_text(record, name), {"cancelled", "canceled", "expired"});
  });
  return has_response ? failure_defect(record, unused) : ending_defect(record, unused);
}

TableFormat::TableFormat(TableSpec spec, const TableSpec& in_file, ChatRenderer renderer)
    : SampleFormat(fmt::format("table {} from {} and {}, {}", describe_table_layout(spec), in_file.inputs, in_file.output_names(),
                               renderer.describe())),
      spec_(std::move(spec)),
      inputs_(in_file.inputs),
      outputs_(in_file.output_names()),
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
  row.mark = mark_of_row(record, inputs_, output_columns(record));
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
