// Writes the input of `rhea predict` again as a table, with the added columns on its right.
#pragma once

#include "rhea/data/readers/tables/table_reader.h"
#include "rhea/serve/predict/added_columns.h"

namespace rhea {

// Keeps a spreadsheet from running the text as a formula. A lone sign is a label, and stays.
std::string as_text_cell(const std::string& text);

class TableCopy {
 public:
  using Cells = std::vector<std::string>;

  // Reads all rows once, and throws UsageError if they do not fit a worksheet. Both objects must outlive this one.
  TableCopy(const PromptRows& rows, const AddedColumns& added, SourceKind output);

  // Calls `next_cells` for the added cells of each record.
  void write(const std::filesystem::path& path, const std::function<Cells()>& next_cells) const;

 private:
  using VisitRow = std::function<void(const TableRow&, RowRole)>;

  void visit_rows(const VisitRow& visit) const;
  void visit_records_as_rows(const VisitRow& visit) const;
  void survey(const TableRow& row, RowRole role);
  [[nodiscard]] bool keeps_dialect() const;
  [[nodiscard]] std::string csv_line(const TableRow& row, const Cells& added) const;
  [[nodiscard]] Cells as_csv_cells(Cells added) const;
  void write_csv(const std::filesystem::path& path, const std::function<Cells()>& next_cells) const;
  [[nodiscard]] bool keeps_workbook() const;
  void add_to_workbook(const std::filesystem::path& path, const std::function<Cells()>& next_cells) const;
  void write_xlsx(const std::filesystem::path& path, const std::function<Cells()>& next_cells) const;

  const PromptRows* rows_;
  const AddedColumns* added_;
  SourceKind output_;
  std::vector<std::size_t> widths_;  // in characters, of each of the input's columns
  std::size_t height_ = 0;
  std::uint32_t header_row_ = 0;  // the first; 0: none
  std::string sheet_;
  bool has_formulas_ = false;
  bool has_semicolons_ = false;
  std::int64_t decimal_commas_ = 0;  // minus the decimal points
};

}  // namespace rhea
