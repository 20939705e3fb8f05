// The rows of a table as chats of one exchange, rendered by the tokenizer's chat template.
#pragma once

#include "rhea/chat/chat_renderer.h"
#include "rhea/config/dataset_config.h"
#include "rhea/config/spec/table_spec.h"
#include "rhea/data/sample_formats/sample_format.h"
#include "rhea/data/table/table_example.h"

#include <functional>

namespace rhea {

struct TableExample {
  std::string prompt;
  std::vector<std::string> cells;  // one per output
  std::string mark = {};           // why its other columns say that it is skipped
};

// Returns why the row's own marks speak against it; empty if none does. A finish reason beside or around the outputs counts, and
// beside a single response a status too. One that may also be data counts only if the column map has mark=COLUMN.
std::string mark_of_row(const JsonView& record, std::vector<std::string> inputs, std::span<const std::string> outputs,
                        const std::vector<std::string>& column_map);

// Throws UsageError if a new table has such a mark and no column map.
void reject_unclear_marks(const DatasetConfig& dataset);

using RowVisitor = std::function<void(const TableExample& row, const std::string& place)>;
using VisitRows = std::function<void(const RowVisitor&)>;  // makes one pass over some rows

class TableFormat : public SampleFormat {
 public:
  // `in_file` is the same table under the names that the records have.
  TableFormat(TableSpec spec, const TableSpec& in_file, ChatRenderer renderer, std::vector<std::string> column_map = {});

  [[nodiscard]] RecordSamples read_samples(const JsonView& record) const override;
  [[nodiscard]] PromptHashes hash_prompt(const JsonView& record) const override;
  [[nodiscard]] std::vector<std::string> named_columns() const override;

  [[nodiscard]] const TableSpec& spec() const { return spec_; }
  [[nodiscard]] TableExample read(const JsonView& record) const;
  // Returns why the row is skipped; empty if it is not.
  [[nodiscard]] std::string defect_of(const TableExample& row) const;
  [[nodiscard]] Sample render(const TableExample& row, const std::string& place) const;
  // Returns what the chat template writes before a row's prompt, and between that and the response.
  [[nodiscard]] std::pair<std::string, std::string> text_around_prompt() const;
  // Tells whether the model writes nothing around a response but white space and a special end token.
  [[nodiscard]] bool has_bare_responses(const Tokenizer& tokenizer) const;

 private:
  [[nodiscard]] Sample render_exchange(std::string_view prompt, std::string_view response, const std::string& place) const;
  [[nodiscard]] TableExample read_cells(const JsonView& record) const;
  [[nodiscard]] std::vector<std::string> output_columns(const JsonView& record) const;

  TableSpec spec_;
  std::vector<std::string> inputs_;
  std::vector<std::string> outputs_;
  std::vector<std::string> column_map_;
  std::vector<LabelSpellings> spellings_;
  ChatRenderer renderer_;
};

}  // namespace rhea
