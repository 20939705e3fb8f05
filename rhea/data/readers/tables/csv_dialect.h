// Detects how a CSV file separates its fields.
#pragma once

#include <cstddef>
#include <string_view>

namespace rhea {

struct CsvDialect {
  char separator = ',';
  bool skips_initial_space = false;  // the header is written "a, b"
  std::size_t preamble_bytes = 0;    // of Excel's "sep=;" line, without its line end
};

// Chooses among comma, semicolon, tab and pipe. `expected`, which the extension implies, wins whenever it fits.
CsvDialect detect_csv_dialect(std::string_view beginning, char expected);

}  // namespace rhea
