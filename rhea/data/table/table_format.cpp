// The rows of a table as chats of one exchange, rendered by the tokenizer's chat template.
#include "rhea/chat/chat_renderer.h"
#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/content_checks.h"
#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/sample_formats/sample_format.h"
#include "rhea/data/table/table_example.h"

#include <algorithm>

namespace rhea {
namespace {

// Leaves out what only decoding uses, so that training and evaluation share their cached tokens.
std::string describe_table_layout(TableSchema schema) {
  for (OutputColumn& column : schema.outputs) {
    column = {.name = column.name, .type = column.type, .is_slot = column.is_slot};
  }
  return table_schema_json(schema);
}

class TableFormat : public SampleFormat {
 public:
  TableFormat(TableSchema schema, ChatRenderer renderer)
      : SampleFormat(fmt::format("table {}, {}", describe_table_layout(schema), renderer.describe())),
        schema_(std::move(schema)),
        outputs_(schema_.output_names()),
        renderer_(std::move(renderer)) {}

  void add_samples(const JsonView& row, std::vector<Sample>& samples) const override {
    const std::string prompt = prompt_of(row);
    const std::vector<std::string> cells = table_cells(row, outputs_);
    if (const std::string defect = defect_of(prompt, cells); !defect.empty()) {
      samples.push_back({.text = "", .warnings = {"skipped, because " + defect}});
      return;
    }
    const std::vector messages = {make_message("user", prompt),
                                  make_message("assistant", table_response(schema_, prompt, cells))};
    Sample& sample = samples.emplace_back(renderer_.render(messages, jinja::Value(), row.file()));
    sample.unused_fields = other_columns(row, named_columns());
    if (std::ranges::all_of(cells, &std::string::empty)) {
      sample.warnings.emplace("all outputs are empty, which counts as the right answer. Remove rows that are not labelled yet");
    }
  }

  void hash_prompt(const JsonView& row, PromptHashes& hashes) const override {
    const std::string prompt = prompt_of(row);
    hashes = hash_exchange(prompt, table_response(schema_, prompt, table_cells(row, outputs_)));
  }

  [[nodiscard]] std::vector<std::string> named_columns() const override {
    std::vector<std::string> names = schema_.inputs;
    names.insert(names.end(), outputs_.begin(), outputs_.end());
    return names;
  }

 private:
  [[nodiscard]] std::string prompt_of(const JsonView& row) const {
    return table_prompt(schema_.inputs, table_cells(row, schema_.inputs));
  }

  [[nodiscard]] std::string defect_of(const std::string& prompt, const std::vector<std::string>& cells) const {
    if (const auto error = std::ranges::find_if(cells, is_spreadsheet_error); error != cells.end()) {
      return cell_defect("output", *error);
    }
    if (schema_.skips_empty_rows && std::ranges::all_of(cells, &std::string::empty)) {
      return "the row has no output. If that is the right answer, write a word such as none, or the model will never give it";
    }
    return cell_defect("input", prompt);
  }

  TableSchema schema_;
  std::vector<std::string> outputs_;
  ChatRenderer renderer_;
};

}  // namespace

std::shared_ptr<const SampleFormat> build_table_format(TableSchema schema, ChatRenderer renderer) {
  return std::make_shared<TableFormat>(std::move(schema), std::move(renderer));
}

}  // namespace rhea
