// The columns of a table run (dataset.inputs and dataset.outputs), and what its data shows about each output.
#pragma once

#include <cstdint>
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

struct TableSchema {
  std::vector<std::string> inputs = {};
  std::vector<OutputColumn> outputs = {};
  bool skips_empty_rows = true;  // a row without any output is unlabelled, and no example of {}

  [[nodiscard]] std::vector<std::string> output_names() const;
};

std::string table_schema_json(const TableSchema& schema);
// Throws Error for a malformed schema.
TableSchema parse_table_schema(std::string json);

// Returns the narrowest type in which a cell's text stays as it is: 02138 and 1.10 are text.
CellType type_of_text(std::string_view text);

// Returns the cell as a JSON value of this type, or as a string if it has another.
std::string cell_json(CellType type, const std::string& text);

}  // namespace rhea
