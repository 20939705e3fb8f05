// Turns the rows of a CSV file or a worksheet into records: finds the header, and skips titles, totals, blank rows and
// columns, and the hidden columns that are not named.
#pragma once

#include "rhea/config/read_options.h"
#include "rhea/data/files/input_buffer.h"
#include "rhea/data/readers/record_reader.h"

#include <functional>
#include <map>
#include <span>

namespace rhea {

inline constexpr std::size_t kHeaderSearchRows = 32;

// A cell of a worksheet that is not text.
struct StoredNumber {
  double value = 0;  // of a date: in the 1900 system
  bool is_boolean = false;
  int format_id = 0;
  std::string format_code = {};  // empty for a built-in format
};

struct TableRow {
  std::vector<std::string> cells;  // none for an empty line
  std::string place;

  // What it takes to write the row again. Of CSV:
  std::string text = {};  // as in the file, with its line end; only for TableOptions::on_row
  char separator = ',';
  // Of a worksheet:
  std::string sheet = {};
  std::uint32_t number = 0;                          // from 1
  std::map<std::size_t, StoredNumber> numbers = {};  // by column, from 0
  bool has_formula = false;
  bool is_total = false;                       // of the rows above it
  std::vector<std::size_t> uncomputed = {};    // the sheet's columns, from 0, with a formula whose result is not stored
  std::vector<std::string> hidden_cells = {};  // which `cells` leaves out
};

// kTitle: above the header, or a row of totals.
enum class RowRole : std::uint8_t { kTitle, kHeader, kRecord, kSkipped };

struct TableOptions {
  std::vector<std::string> names = {};  // of columns that the user has named: they choose the sheet, separator and header row
  std::function<void(const TableRow&, RowRole)> on_row = {};  // sees each row in order, when the reader passes it
  std::vector<std::string> other_names = {};  // of named columns that choose nothing, but are read even if they are hidden
};

inline bool is_sheet(SourceKind kind) {
  return kind == SourceKind::kCsv || kind == SourceKind::kTsv || kind == SourceKind::kXlsx;
}

// Counts the names that are among the cells, as match_field() compares them.
std::ptrdiff_t count_named_columns(std::span<const std::string> cells, std::span<const std::string> names);

class TableRows {
 public:
  virtual ~TableRows() = default;
  virtual bool next(TableRow& row) = 0;
  // A worksheet's rows may differ in length, which in CSV is a sign of wrong quoting. And a row of titles that each span several
  // columns may stand above its header.
  [[nodiscard]] virtual bool is_worksheet() const { return false; }
  [[nodiscard]] virtual bool hides_column(std::size_t /*column*/) const { return false; }
  virtual std::vector<std::string> warnings() const { return {}; }
};

// Each record is an object of strings; a column without a name is called "column N". Throws Error for an empty table, repeated
// column names, rows that do not match the header, and a formula without a result in a column that `options` has.
std::unique_ptr<RecordReader> open_table(const std::string& path, std::unique_ptr<TableRows> rows, const TableOptions& options);

std::unique_ptr<RecordReader> open_records(const SourceFile& file, const std::string& column, const ReadOptions& rules,
                                           const TableOptions& options);

}  // namespace rhea
