// Writes one worksheet with libxlsxwriter, row by row in constant memory. Rows and columns count from 0, and rows must ascend.
#pragma once

#include "rhea/data/readers/tables/table_reader.h"
#include "rhea/data/readers/tables/xlsx_edit.h"

struct lxw_format;
struct lxw_workbook;
struct lxw_worksheet;

namespace rhea {

// Throws UsageError if this build lacks the library.
void require_xlsx_writer();

// All members throw Error. Temporary files go beside `path`.
class XlsxWriter {
 public:
  XlsxWriter(const std::filesystem::path& path, const std::string& sheet);

  void set_width(std::size_t column, std::size_t characters);
  // Text is never a formula.
  void write_text(std::uint32_t row, std::size_t column, const std::string& text, bool is_bold = false);
  void write_number(std::uint32_t row, std::size_t column, const StoredNumber& number);
  void close();

 private:
  void check(int status) const;
  void count_row(std::uint32_t row);
  lxw_format* number_format(const StoredNumber& number);

  std::string path_;
  std::unique_ptr<lxw_workbook, void (*)(lxw_workbook*)> book_;
  lxw_worksheet* sheet_ = nullptr;  // the workbook owns it and the formats
  lxw_format* bold_ = nullptr;
  std::map<int, lxw_format*> number_formats_;
  std::int64_t rows_ = 0;  // that have a value
  std::int64_t last_row_ = -1;
};

}  // namespace rhea
