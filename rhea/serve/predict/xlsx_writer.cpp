#include "rhea/serve/predict/xlsx_writer.h"

#include "rhea/core/storage.h"
#include "rhea/data/readers/tables/xlsx_edit.h"
#include "rhea/serve/predict/xlsx_check.h"
#include "rhea/tokenizers/text/pattern.h"

#ifndef RHEA_WITHOUT_XLSXWRITER
#include <xlsxwriter.h>
#endif

#include <array>
#include <cerrno>
#include <cstdio>

namespace rhea {

#ifdef RHEA_WITHOUT_XLSXWRITER

void require_xlsx_writer() {
  fail_usage(
      "this build lacks libxlsxwriter, so it writes .xlsx only as a copy of one .xlsx input. Write .csv or .jsonl, or build "
      "again with RHEA_XLSXWRITER_URL (packaging/README.md)");
}

XlsxWriter::XlsxWriter(const std::filesystem::path& /*path*/, const std::string& /*sheet*/) : book_(nullptr, nullptr) {
  require_xlsx_writer();
}

void XlsxWriter::set_width(std::size_t /*column*/, std::size_t /*characters*/) {}
void XlsxWriter::write_text(std::uint32_t /*row*/, std::size_t /*column*/, const std::string& /*text*/, bool /*is_bold*/) {}
void XlsxWriter::write_number(std::uint32_t /*row*/, std::size_t /*column*/, const StoredNumber& /*number*/) {}
void XlsxWriter::close() {}

#else

void require_xlsx_writer() {}

XlsxWriter::XlsxWriter(const std::filesystem::path& path, const std::string& sheet)
    : path_(path.string()), book_(nullptr, &::lxw_workbook_free) {
  std::string folder = std::filesystem::absolute(path).parent_path().string();
  lxw_workbook_options options{};
  options.constant_memory = LXW_TRUE;
  options.tmpdir = folder.data();
  book_.reset(::workbook_new_opt(path_.c_str(), &options));
  check(book_ ? LXW_NO_ERROR : LXW_ERROR_MEMORY_MALLOC_FAILED);
  const bool has_name = !sheet.empty() && ::workbook_validate_sheet_name(book_.get(), sheet.c_str()) == LXW_NO_ERROR;
  sheet_ = ::workbook_add_worksheet(book_.get(), has_name ? sheet.c_str() : nullptr);
  check(sheet_ != nullptr ? LXW_NO_ERROR : LXW_ERROR_CREATING_TMPFILE);
  bold_ = ::workbook_add_format(book_.get());
  ::format_set_bold(bold_);
}

void XlsxWriter::check(int status) const {
  if (status != LXW_NO_ERROR) {
    fail("cannot write {}: {}", path_, ::lxw_strerror(static_cast<lxw_error>(status)));
  }
}

void XlsxWriter::count_row(std::uint32_t row) {
  if (row != last_row_) {
    ++rows_;
    last_row_ = row;
  }
}

void XlsxWriter::set_width(std::size_t column, std::size_t characters) {
  const auto index = static_cast<lxw_col_t>(column);
  check(::worksheet_set_column(sheet_, index, index, static_cast<double>(characters), nullptr));
}

void XlsxWriter::write_text(std::uint32_t row, std::size_t column, const std::string& text, bool is_bold) {
  if (!text.empty()) {
    count_row(row);
  }
  lxw_format* format = is_bold ? bold_ : nullptr;
  std::string escaped = escape_cell_text(text);
  if (!text.starts_with("<r>") || !text.ends_with("</r>")) {
    check(::worksheet_write_string(sheet_, row, static_cast<lxw_col_t>(column), escaped.c_str(), format));
    return;
  }
  // The library would take this for its own XML of rich text. In two runs, it is escaped.
  std::string opening = "<";
  lxw_rich_string_tuple first{.format = nullptr, .string = opening.data()};
  lxw_rich_string_tuple rest{.format = nullptr, .string = &escaped[1]};
  std::array<lxw_rich_string_tuple*, 3> runs = {&first, &rest, nullptr};
  check(::worksheet_write_rich_string(sheet_, row, static_cast<lxw_col_t>(column), runs.data(), format));
}

lxw_format* XlsxWriter::number_format(const StoredNumber& number) {
  lxw_format*& format = number_formats_[number.format_id];
  if (format == nullptr && number.format_id != 0) {
    format = ::workbook_add_format(book_.get());
    if (number.format_code.empty()) {
      ::format_set_num_format_index(format, static_cast<std::uint8_t>(number.format_id));
    } else if (number.format_code.size() < LXW_FORMAT_FIELD_LEN) {  // a longer one would be cut, and invalid
      ::format_set_num_format(format, number.format_code.c_str());
    }
  }
  return format;
}

void XlsxWriter::write_number(std::uint32_t row, std::size_t column, const StoredNumber& number) {
  count_row(row);
  if (number.is_boolean) {
    check(::worksheet_write_boolean(sheet_, row, static_cast<lxw_col_t>(column), number.value != 0 ? 1 : 0, nullptr));
  } else {
    check(::worksheet_write_number(sheet_, row, static_cast<lxw_col_t>(column), number.value, number_format(number)));
  }
}

// The library ignores failed writes to its temporary files. One in the middle of a long cell leaves valid XML, and shows only in
// the stream's error flag or in errno.
void XlsxWriter::close() {
  const bool has_lost_rows = std::ferror(sheet_->optimize_tmpfile) != 0;
  errno = 0;
  const lxw_error status = ::workbook_close(book_.release());
  const bool has_failed_write = errno == ENOSPC || errno == EDQUOT || errno == EIO;
  if (has_lost_rows || has_failed_write || (status == LXW_NO_ERROR && !is_complete_workbook(path_, rows_))) {
    throw StorageError(
        fmt::format("cannot write {}: the disk is full or failing. A workbook needs free space for twice its uncompressed size",
                    path_),
        EIO);
  }
  check(status);
}

#endif

}  // namespace rhea
