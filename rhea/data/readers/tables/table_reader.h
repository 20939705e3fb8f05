// Turns the rows of a CSV file or a worksheet into records: finds the header, and skips titles and blank rows and columns.
#pragma once

#include "rhea/data/readers/record_reader.h"

namespace rhea {

inline constexpr std::size_t kHeaderSearchRows = 32;

struct TableRow {
  std::vector<std::string> cells;  // none for an empty line
  std::string place;
};

class TableRows {
 public:
  virtual ~TableRows() = default;
  virtual bool next(TableRow& row) = 0;
  // Tells whether rows may differ in length. In CSV that is a sign of wrong quoting.
  virtual bool is_ragged() const { return false; }
  // Tells whether a row of titles that each span several columns may stand above the header.
  [[nodiscard]] virtual bool may_group_columns() const { return false; }
  virtual std::vector<std::string> warnings() const { return {}; }
};

// Each record is an object of strings; a column without a name is called "column N". Throws Error for an empty table, repeated
// column names, and rows that do not match the header.
std::unique_ptr<RecordReader> open_table(const std::string& path, std::unique_ptr<TableRows> rows);

}  // namespace rhea
