#include "rhea/serve/predict/table_copy.h"

#include "rhea/core/json_view.h"
#include "rhea/core/log.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/storage.h"
#include "rhea/core/utf8.h"
#include "rhea/data/files/input_buffer.h"
#include "rhea/data/readers/tables/csv_text.h"
#include "rhea/serve/predict/xlsx_writer.h"
#include "rhea/tokenizers/text/unicode.h"

#include <algorithm>
#include <fstream>

namespace rhea {
namespace {

constexpr std::string_view kUtf8Mark = "\xEF\xBB\xBF";

bool has_byte_order_mark(const std::filesystem::path& path) {
  InputBuffer input(open_byte_stream(path));
  const std::string_view bytes = input.refill() ? input.rest() : "";
  return bytes.starts_with(kUtf8Mark) || bytes.starts_with("\xFF\xFE") || bytes.starts_with("\xFE\xFF");
}

bool is_decimal_with(char point, std::string_view text) {
  const std::string_view middle = trimmed(text, "-0123456789");
  return text.size() > 2 && middle.size() == 1 && middle.front() == point;
}

// Returns nothing unless the text is a number or a boolean of this type.
std::optional<StoredNumber> stored_number_of(CellType type, const std::string& text) {
  const std::string json = cell_json(type, text);
  if (json == "true" || json == "false") {
    return StoredNumber{.value = json == "true" ? 1.0 : 0.0, .is_boolean = true};
  }
  const auto value = parse_number<double>(json);
  return value ? std::optional(StoredNumber{.value = *value}) : std::nullopt;
}

TableRow row_of_record(const JsonView& record, const std::vector<std::string>& columns) {
  TableRow row{.cells = std::vector<std::string>(columns.size()), .place = record.file()};
  for (std::size_t i = 0; i < columns.size(); ++i) {
    if (!record.has(columns[i])) {
      continue;
    }
    const JsonView value = record[columns[i]];
    row.cells[i] = value.is_string() ? std::string(value.string()) : value.to_json();
    if (const auto number = stored_number_of(value.is_string() ? CellType::kText : type_of_text(row.cells[i]), row.cells[i])) {
      row.numbers[i] = *number;
    }
  }
  return row;
}

void write_typed_cell(XlsxWriter& writer, std::uint32_t row, std::size_t column, CellType type, const std::string& text) {
  if (const auto number = stored_number_of(type, text)) {
    writer.write_number(row, column, *number);
  } else {
    writer.write_text(row, column, text);
  }
}

}  // namespace

std::string as_text_cell(const std::string& text) {
  return text.size() > 1 ? without_formula(text) : text;
}

TableCopy::TableCopy(const PromptRows& rows, const AddedColumns& added, SourceKind output)
    : rows_(&rows), added_(&added), output_(output) {
  visit_rows([this](const TableRow& row, RowRole role) { survey(row, role); });
  const std::size_t columns = widths_.size() + added.names().size();
  if (output == SourceKind::kXlsx && (height_ > kXlsxRows || columns > kXlsxColumns)) {
    fail_usage("{} rows and {} columns do not fit a worksheet. Write .csv or .jsonl", height_, columns);
  }
  if (output == SourceKind::kXlsx && !keeps_workbook()) {
    require_xlsx_writer();
  } else if (output == SourceKind::kXlsx) {
    const AddedRows header = {{header_row_, std::vector<AddedCell>(added.names().size())}};
    copy_xlsx_with_columns(rows.files().front().path, sheet_, header, /*copy=*/{});  // before any row is answered
  }
  const bool reads_workbook = std::ranges::count(rows.files(), SourceKind::kXlsx, &SourceFile::kind) > 0;
  if (reads_workbook && output == SourceKind::kXlsx && !keeps_workbook()) {
    log_warning("only a single .xlsx file is copied whole: this output has just the visible values");
  } else if (has_formulas_ && !keeps_workbook()) {
    log_warning("the output has the values of the sheet's formulas, not the formulas");
  }
}

void TableCopy::visit_rows(const VisitRow& visit) const {
  if (!rows_->copies_sheet()) {
    visit_records_as_rows(visit);
    return;
  }
  const auto records = rows_->open(rows_->files().front(), visit);
  for (std::string json; records->next(json);) {
  }
}

void TableCopy::visit_records_as_rows(const VisitRow& visit) const {
  visit({.cells = rows_->columns(), .place = "the header"}, RowRole::kHeader);
  JsonParser parser;
  rows_->for_each_batch(0, 1, [&](const std::vector<PromptRow>& batch) {
    std::string json = batch.front().json;
    visit(row_of_record(parser.parse(batch.front().place, json), rows_->columns()), RowRole::kRecord);
    return true;
  });
}

void TableCopy::survey(const TableRow& row, RowRole role) {
  height_ = std::max<std::size_t>(height_ + 1, row.number);
  sheet_ = row.sheet;
  header_row_ = header_row_ == 0 && role == RowRole::kHeader ? row.number : header_row_;
  has_semicolons_ = row.separator == ';';
  has_formulas_ = has_formulas_ || row.has_formula;
  if (valid_utf8_prefix(row.text) < row.text.size()) {  // a title is no record, but is copied
    reject_encoding(row.place);
  }
  if (role == RowRole::kTitle) {
    return;
  }
  widths_.resize(std::max(widths_.size(), row.cells.size()));
  for (std::size_t i = 0; i < row.cells.size(); ++i) {
    const std::string& cell = row.cells[i];
    widths_[i] = std::max<std::size_t>(widths_[i], count_characters(cell));
    if (output_ == SourceKind::kXlsx && widths_[i] > kXlsxCellCharacters) {
      fail_usage("{}: a cell has more than the {} characters that .xlsx allows. Write .csv or .jsonl", row.place,
                 kXlsxCellCharacters);
    }
    decimal_commas_ += row.separator == ';' && is_decimal_with(',', cell) ? 1 : 0;
    decimal_commas_ -= is_decimal_with('.', cell) ? 1 : 0;
  }
}

bool TableCopy::keeps_dialect() const {
  return rows_->copies_sheet() && rows_->files().front().kind == output_;
}

std::string TableCopy::csv_line(const TableRow& row, const Cells& added) const {
  char separator = output_ == SourceKind::kTsv ? '\t' : ',';
  std::string line;
  std::string line_end = "\r\n";
  if (keeps_dialect()) {
    separator = row.separator;
    line = row.text.substr(0, row.text.find_last_not_of("\r\n") + 1);
    line_end = row.text.substr(line.size());
  } else {
    for (std::size_t i = 0; i < row.cells.size(); ++i) {
      const bool stays = !row.text.empty() || row.numbers.contains(i);  // a cell of CSV means what it meant there
      line.append(i > 0 ? 1 : 0, separator).append(csv_cell(stays ? row.cells[i] : as_text_cell(row.cells[i])));
    }
  }
  if (!added.empty()) {
    line.append(widths_.size() - std::max<std::size_t>(row.cells.size(), 1), separator);
  }
  for (const std::string& cell : added) {
    const bool needs_no_quotes =
        separator == '\t' && cell.find_first_of("\t\r\n\"=+-@") == std::string::npos;  // TSV may have none
    line += separator + (needs_no_quotes ? cell : csv_cell(cell, separator));
  }
  return line + line_end;
}

TableCopy::Cells TableCopy::as_csv_cells(Cells added) const {
  for (std::size_t i = 0; i < added.size(); ++i) {
    added[i] = as_text_cell(added[i]);
    if (keeps_dialect() && has_semicolons_ && decimal_commas_ >= 0 && stored_number_of(added_->type(i), added[i])) {
      std::ranges::replace(added[i], '.', ',');
    }
  }
  return added;
}

void TableCopy::write_csv(const std::filesystem::path& path, const std::function<Cells()>& next_cells) const {
  std::ofstream file(path, std::ios::binary);
  const SourceFile& source = rows_->files().front();
  if (source.kind == SourceKind::kXlsx || (keeps_dialect() && has_byte_order_mark(source.path))) {
    file << kUtf8Mark;
  }
  std::int64_t records = 0;
  std::uint32_t lines = 0;
  visit_rows([&](const TableRow& row, RowRole role) {
    Cells added;
    if (role == RowRole::kHeader) {
      std::ranges::transform(added_->names(), std::back_inserter(added), as_text_cell);
    } else if (role == RowRole::kRecord) {
      added = as_csv_cells(next_cells());
      ++records;
    } else if (role == RowRole::kSkipped && (!row.cells.empty() || (widths_.size() == 1 && records < rows_->size()))) {
      added.resize(added_->names().size());
    }
    const std::uint32_t last = row.cells.empty() ? std::min<std::uint32_t>(row.number, kXlsxRows) : 0;  // of a worksheet's gap
    for (const std::uint32_t end = std::max(lines + 1, last); lines < end; ++lines) {
      file << csv_line(row, added);
    }
  });
  file.close();
  if (!file) {
    const int code = errno;
    fail_io(code, fmt::format("cannot write {}: {}", path.string(), std::generic_category().message(code)));
  }
}

// Excel opens no workbook with macros under the name .xlsx.
bool TableCopy::keeps_workbook() const {
  return keeps_dialect() && lower_case(rows_->files().front().path.extension().string()) == ".xlsx";
}

void TableCopy::add_to_workbook(const std::filesystem::path& path, const std::function<Cells()>& next_cells) const {
  AddedRows rows;
  visit_rows([&](const TableRow& row, RowRole role) {
    if (role != RowRole::kHeader && role != RowRole::kRecord) {
      return;
    }
    const Cells cells = role == RowRole::kHeader ? added_->names() : next_cells();
    for (std::size_t i = 0; i < cells.size(); ++i) {
      const CellType type = role == RowRole::kHeader ? CellType::kText : added_->type(i);
      rows[row.number].push_back({.text = cells[i], .number = stored_number_of(type, cells[i])});
    }
  });
  copy_xlsx_with_columns(rows_->files().front().path, sheet_, rows, path);
}

void TableCopy::write_xlsx(const std::filesystem::path& path, const std::function<Cells()>& next_cells) const {
  constexpr std::size_t kNarrowest = 12;
  constexpr std::size_t kWidest = 60;
  XlsxWriter writer(path, sheet_);
  const std::size_t first_added = widths_.size();
  for (std::size_t i = 0; i < first_added + added_->names().size(); ++i) {
    const std::size_t characters = i < first_added ? widths_[i] : added_->names()[i - first_added].size();
    writer.set_width(i, std::clamp(characters + 4, kNarrowest, kWidest));
  }
  std::uint32_t lines = 0;
  visit_rows([&](const TableRow& row, RowRole role) {
    lines = std::max(lines + 1, row.number);
    for (std::size_t i = 0; i < row.cells.size(); ++i) {
      if (row.numbers.contains(i)) {
        writer.write_number(lines - 1, i, row.numbers.at(i));
      } else if (role == RowRole::kRecord && !row.text.empty()) {  // CSV has no types
        write_typed_cell(writer, lines - 1, i, CellType::kNumber, row.cells[i]);
      } else {
        writer.write_text(lines - 1, i, row.cells[i], role == RowRole::kHeader);
      }
    }
    for (std::size_t i = 0; role == RowRole::kHeader && i < added_->names().size(); ++i) {
      writer.write_text(lines - 1, first_added + i, added_->names()[i], /*is_bold=*/true);
    }
    const Cells added = role == RowRole::kRecord ? next_cells() : Cells();
    for (std::size_t i = 0; i < added.size(); ++i) {
      write_typed_cell(writer, lines - 1, first_added + i, added_->type(i), added[i]);
    }
  });
  writer.close();
}

void TableCopy::write(const std::filesystem::path& path, const std::function<Cells()>& next_cells) const {
  if (keeps_workbook()) {
    add_to_workbook(path, next_cells);
  } else if (output_ == SourceKind::kXlsx) {
    write_xlsx(path, next_cells);
  } else {
    write_csv(path, next_cells);
  }
}

}  // namespace rhea
