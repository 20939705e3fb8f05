// Adds columns to one sheet of a workbook. All else in the file stays as it is.
#pragma once

#include "rhea/data/readers/tables/table_reader.h"

#include <optional>

namespace rhea {

inline constexpr std::size_t kXlsxRows = 1'048'576;
inline constexpr std::size_t kXlsxColumns = 16'384;
inline constexpr std::size_t kXlsxCellCharacters = 32'767;

struct WorksheetPart {
  std::string name;  // in the archive
  std::string xml;
  std::vector<std::pair<std::string, std::string>> tables = {};  // the name and XML of each
};

// Throws Error if there is no such sheet.
WorksheetPart read_worksheet_part(const std::string& path, const std::string& sheet);

std::string escape_cell_text(std::string text);

struct AddedCell {
  std::string text;  // is never a formula
  std::optional<StoredNumber> number = {};
};

// The cells by their row, counted from 1. The first row is the header.
using AddedRows = std::map<std::uint32_t, std::vector<AddedCell>>;

// Writes a copy of `source` with the cells to the right of all that the sheet uses. Throws Error. An empty `copy` only checks.
void copy_xlsx_with_columns(const std::filesystem::path& source, const std::string& sheet, const AddedRows& rows,
                            const std::filesystem::path& copy);

}  // namespace rhea
