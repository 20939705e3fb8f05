// The columns of a table run (dataset.inputs and dataset.outputs), what its data shows about each output, and the layout of its
// responses.
#pragma once

#include "rhea/config/spec/column_kind.h"

#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

inline constexpr const char* kTableSchemaName = "table_schema.json";  // in a run's folder and its checkpoints

enum class CellType : std::uint8_t { kText, kInteger, kNumber, kBoolean, kJson };

struct OutputColumn {
  std::string name;
  CellType type = CellType::kText;
  bool is_slot = false;  // sometimes empty, and otherwise copied from the inputs
  bool may_be_empty = true;
  std::vector<std::string> values = {};  // of a closed set, or the spellings of booleans; empty: open
};

// The slots that a response writes as null if they are empty, so that the model decides about each in turn. They depend on the
// row's label, which keeps the responses of a wide table short.
struct NullSlots {
  std::string label = {};                                      // an output column; empty: none
  std::map<std::string, std::set<std::string>> by_label = {};  // the names of slots
  std::set<std::string> otherwise = {};
};

// The columns that identify a row (data/table/row_key.h).
struct RowKey {
  std::vector<std::string> columns = {};
  bool is_text = false;         // and so means the same row in another file
  bool covers_history = false;  // all rows that the model was ever trained on are recorded under this text
};

// A classifier's template removes carriage returns from its inputs, so no input is ever read as a label's token.
inline constexpr const char* kLabelEnd = "\r\n";

struct TableSpec {
  std::vector<std::string> inputs = {};
  std::vector<OutputColumn> outputs = {};
  bool skips_empty_rows = true;          // a row without any output is unlabelled, and no example of {}
  std::optional<NullSlots> nulls = {};   // none: slots follow the prompt's order, and no null is written
  std::vector<std::string> copied = {};  // the outputs whose values the training rows take from their inputs
  RowKey key = {};
  std::map<std::string, ColumnRule> rules = {};  // by output; a schema without any scores all by equality

  bool writes_lines = false;  // of "name: value", instead of a JSON object; only with several outputs
  // Only a classifier has this: the number of training rows in its chat template. It writes each label and kLabelEnd as one
  // token.
  std::optional<std::int64_t> rows_in_template = {};

  [[nodiscard]] bool is_of_classifier() const { return rows_in_template.has_value(); }
  [[nodiscard]] std::vector<std::string> output_names() const;
  // Returns null if there is no such output.
  [[nodiscard]] const OutputColumn* find_output(std::string_view name) const;
  [[nodiscard]] const ColumnRule& rule(const std::string& output) const;
  [[nodiscard]] std::vector<std::string> outputs_of_kind(ColumnKind kind) const;
  // Tells whether a row with these output cells writes the slot as null if it is empty.
  [[nodiscard]] bool writes_null(const std::string& slot, std::span<const std::string> cells) const;

  // Marks the kinds that dataset.output_kinds names as declared, which a stored schema may not record.
  void mark_declared(const std::vector<std::string>& output_kinds);
};

// Returns the text of table_schema.json.
std::string table_spec_json(const TableSpec& schema);
// Writes that as the table_schema.json of a run's folder, which may not exist yet.
void write_table_schema(const std::filesystem::path& run, const TableSpec& schema);
// Throws Error for a malformed schema.
TableSpec parse_table_spec(std::string json);
std::string describe_table_spec(const TableSpec& schema);
std::string table_spec_response_schema(const TableSpec& schema);

// Returns the narrowest type in which a cell's text stays as it is: 02138 and 1.10 are text.
CellType type_of_text(std::string_view text);

// Returns the cell as a JSON value of this type, or as a string if it has another.
std::string cell_json(CellType type, const std::string& text);

}  // namespace rhea
