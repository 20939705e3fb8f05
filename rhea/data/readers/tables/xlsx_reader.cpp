// Excel workbooks (ECMA-376): libzip unpacks the parts, and pugixml parses them. A worksheet is loaded into memory as a whole.
#include "rhea/core/lower_case.h"
#include "rhea/core/storage.h"
#include "rhea/core/text.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/record_formats.h"
#include "rhea/data/readers/tables/table_reader.h"
#include "rhea/data/readers/tables/xlsx_edit.h"
#include "rhea/tokenizers/text/pattern.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <zip.h>
#include <pugixml.hpp>

#include <charconv>
#include <chrono>
#include <cmath>
#include <map>
#include <set>
#include <string>
#include <string_view>

namespace rhea {
namespace {

// Currencies, units and rounding are not applied.
enum class NumberStyle { kPlain, kPercent, kDate, kTime, kDateOrTime };

struct NumberFormat {
  NumberStyle style = NumberStyle::kPlain;
  std::size_t digits = 0;  // of a format that pads with zeros, such as 00000 for postal codes
  int id = 0;
  std::string code = {};
};

constexpr std::int64_t kSecondsPerDay = 86'400;

// Removes literals ("kg", \-) and bracketed colors and locales.
std::string format_placeholders(std::string_view code) {
  std::string placeholders;
  for (std::size_t i = 0; i < code.size(); ++i) {
    if (code[i] == '"' || (code[i] == '[' && !code.substr(i).starts_with("[h"))) {
      i = std::min(code.find(code[i] == '"' ? '"' : ']', i + 1), code.size());
    } else if (code[i] == '\\' || code[i] == '_') {
      ++i;
    } else {
      placeholders += code[i];
    }
  }
  return lower_case(placeholders);
}

NumberStyle builtin_number_style(int id) {
  if (id == 9 || id == 10) {
    return NumberStyle::kPercent;
  }
  if ((id >= 18 && id <= 21) || (id >= 45 && id <= 47)) {
    return NumberStyle::kTime;
  }
  if ((id >= 14 && id <= 17) || id == 22) {
    return NumberStyle::kDate;
  }
  if ((id >= 27 && id <= 36) || (id >= 50 && id <= 58)) {  // East Asian: the locale decides which are times
    return NumberStyle::kDateOrTime;
  }
  return NumberStyle::kPlain;
}

std::string clock_time(std::int64_t seconds) {
  const std::string minutes = fmt::format("{:02}:{:02}", seconds / 3600, seconds / 60 % 60);
  return minutes + (seconds % 60 == 0 ? "" : fmt::format(":{:02}", seconds % 60));
}

std::string calendar_date(std::int64_t serial, bool uses_1904_dates) {
  using namespace std::chrono;
  constexpr int kPhantomLeapDay = 60;  // the 1900 system counts a February 29, 1900
  const sys_days epoch = uses_1904_dates ? year(1904) / 1 / 1 : year(1899) / 12 / (serial < kPhantomLeapDay ? 31 : 30);
  const year_month_day date(epoch + days(serial));
  return fmt::format("{}-{:02}-{:02}", static_cast<int>(date.year()), static_cast<unsigned>(date.month()),
                     static_cast<unsigned>(date.day()));
}

// `code` is the format string of a custom format; empty for a built-in one.
NumberStyle classify_number_format(int id, std::string_view code) {
  if (code.empty()) {
    return builtin_number_style(id);
  }
  const std::string placeholders = format_placeholders(code);
  const auto has_any = [&](const char* letters) { return placeholders.find_first_of(letters) != std::string::npos; };
  if (has_any("yd")) {
    return NumberStyle::kDate;
  }
  if (has_any("hs")) {
    return NumberStyle::kTime;
  }
  return has_any("%") ? NumberStyle::kPercent : NumberStyle::kPlain;
}

// Writes numbers with the 15 digits that spreadsheets show, and dates and times in ISO 8601.
std::string format_cell_number(double value, const NumberFormat& format, bool uses_1904_dates) {
  constexpr double kYear10000 = 2'958'466;
  if (format.digits > 0 && value >= 0 && value == std::floor(value)) {
    return fmt::format("{:0{}.0f}", value, format.digits);
  }
  NumberStyle style = format.style;
  if (style == NumberStyle::kDateOrTime) {
    style = value < 1 ? NumberStyle::kTime : NumberStyle::kDate;
  }
  if (style == NumberStyle::kPercent) {
    return fmt::format("{:.15g}%", 100 * value);
  }
  if ((style != NumberStyle::kDate && style != NumberStyle::kTime) || !(value >= 0 && value < kYear10000)) {
    return fmt::format("{:.15g}", value);
  }
  const std::int64_t seconds = std::llround(value * kSecondsPerDay), time_of_day = seconds % kSecondsPerDay;
  if (style == NumberStyle::kTime) {
    return clock_time(seconds);
  }
  return calendar_date(seconds / kSecondsPerDay, uses_1904_dates) + (time_of_day == 0 ? "" : " " + clock_time(time_of_day));
}

// Decodes the _x000D_ escapes of ASCII characters.
std::string unescape_cell_text(std::string_view text) {
  constexpr std::size_t kEscapeSize = 7;
  std::string result;
  while (!text.empty()) {
    unsigned code = 0;
    const bool is_escape = text.size() >= kEscapeSize && text.starts_with("_x00") && text[6] == '_' &&
                           std::from_chars(&text[4], &text[6], code, 16).ptr == &text[6] && code < 0x80;
    result += is_escape ? static_cast<char>(code) : text.front();
    text.remove_prefix(is_escape ? kEscapeSize : 1);
  }
  return result;
}

constexpr std::size_t kLargestXlsxPart = std::size_t{1} << 30;

// Some writers prefix every element ("x:row"), and pugixml does not resolve namespaces.
class PrefixRemover : public pugi::xml_tree_walker {
 public:
  bool for_each(pugi::xml_node& node) override {
    const std::string_view name = node.name();
    if (const std::size_t colon = name.find(':'); colon != std::string_view::npos) {
      node.set_name(std::string(name.substr(colon + 1)).c_str());
    }
    return true;
  }
};

class XlsxArchive {
 public:
  explicit XlsxArchive(std::string path) : path_(std::move(path)), zip_(nullptr, &::zip_discard) {
    errno = 0;
    zip_.reset(::zip_open(path_.c_str(), ZIP_RDONLY, nullptr));
    if (zip_ == nullptr) {
      throw_if_storage_fault(errno);
      reject("it is truncated, password-protected or in another format");
    }
  }

  pugi::xml_document load(const std::string& part) const {
    const std::string text = unpack(part);
    pugi::xml_document document;
    if (const auto parsed = document.load_buffer(text.data(), text.size(), pugi::parse_default | pugi::parse_ws_pcdata_single);
        !parsed) {
      reject(fmt::format("{}: {}", part, parsed.description()));
    }
    PrefixRemover remover;
    document.traverse(remover);
    return document;
  }

  [[noreturn]] void reject(std::string_view reason) const {
    fail("{}: not a readable .xlsx file: {}. Save it again as .xlsx or as \"CSV UTF-8\"", path_, reason);
  }

  [[nodiscard]] bool has(const std::string& part) const {
    return ::zip_name_locate(zip_.get(), part.c_str(), ZIP_FL_NOCASE) >= 0;
  }

  std::string unpack(const std::string& part) const {
    if (zip_stat_t stated = {};
        ::zip_stat(zip_.get(), part.c_str(), ZIP_FL_NOCASE, &stated) == 0 && stated.size > kLargestXlsxPart) {
      reject(fmt::format("{}: larger than 1 GiB", part));
    }
    const std::unique_ptr<zip_file_t, int (*)(zip_file_t*)> file(::zip_fopen(zip_.get(), part.c_str(), ZIP_FL_NOCASE),
                                                                 &::zip_fclose);
    if (file == nullptr) {
      throw_if_storage_fault(::zip_get_error(zip_.get()));
      reject(fmt::format("{}: {}", part, ::zip_strerror(zip_.get())));
    }
    std::string text, chunk(std::size_t{64} << 10, '\0');
    while (const zip_int64_t count = ::zip_fread(file.get(), chunk.data(), chunk.size())) {
      throw_if_storage_fault(::zip_file_get_error(file.get()));
      if (count < 0 || text.size() + chunk.size() > kLargestXlsxPart) {
        reject(fmt::format("{}: {}", part, count < 0 ? ::zip_file_strerror(file.get()) : "larger than 1 GiB"));
      }
      text.append(chunk, 0, static_cast<std::size_t>(count));
    }
    return text;
  }

 private:
  void throw_if_storage_fault(int code) const {
    if (is_storage_fault(code)) {
      throw StorageError(fmt::format("{}: cannot be read: {}", path_, std::generic_category().message(code)), code);
    }
  }

  void throw_if_storage_fault(const zip_error_t* error) const {
    if (::zip_error_system_type(error) == ZIP_ET_SYS) {
      throw_if_storage_fault(::zip_error_code_system(error));
    }
  }

  std::string path_;
  std::unique_ptr<zip_t, void (*)(zip_t*)> zip_;
};

// Joins the formatted runs of a string, without its phonetic guides.
std::string rich_text(pugi::xml_node item) {
  std::string text = item.child_value("t");
  for (const pugi::xml_node run : item.children("r")) {
    text += run.child_value("t");
  }
  return unescape_cell_text(text);
}

std::vector<std::string> read_shared_strings(const pugi::xml_document& part) {
  std::vector<std::string> strings;
  for (const pugi::xml_node item : part.child("sst").children("si")) {
    strings.push_back(rich_text(item));
  }
  return strings;
}

std::vector<NumberFormat> read_number_styles(const pugi::xml_document& part) {
  std::map<int, std::string> codes;
  for (const pugi::xml_node format : part.child("styleSheet").child("numFmts").children("numFmt")) {
    codes[format.attribute("numFmtId").as_int()] = format.attribute("formatCode").value();
  }
  std::vector<NumberFormat> styles;
  for (const pugi::xml_node style : part.child("styleSheet").child("cellXfs").children("xf")) {
    const int id = style.attribute("numFmtId").as_int();
    const std::string& code = codes[id];
    const bool pads = code.size() > 1 && code.find_first_not_of('0') == std::string::npos;
    styles.push_back({.style = classify_number_format(id, code), .digits = pads ? code.size() : 0, .id = id, .code = code});
  }
  return styles;
}

struct Worksheet {
  std::string name, part;
  bool is_visible = true;
};

struct Workbook {
  explicit Workbook(const std::string& file) : path(file), archive(file) {
    std::map<std::string, std::string> parts;
    const pugi::xml_document links = archive.load("xl/_rels/workbook.xml.rels"), book = archive.load("xl/workbook.xml");
    for (const pugi::xml_node link : links.child("Relationships").children("Relationship")) {
      const std::string type = link.attribute("Type").value(), target = link.attribute("Target").value();
      const std::string part = target.starts_with('/') ? target.substr(1) : "xl/" + target;
      parts[link.attribute("Id").value()] = part;
      if (type.ends_with("/sharedStrings")) {
        strings = read_shared_strings(archive.load(part));
      } else if (type.ends_with("/styles")) {
        styles = read_number_styles(archive.load(part));
      }
    }
    uses_1904_dates = book.child("workbook").child("workbookPr").attribute("date1904").as_bool();
    for (const pugi::xml_node sheet : book.child("workbook").child("sheets").children("sheet")) {
      const auto id =
          sheet.find_attribute([](pugi::xml_attribute each) { return std::string_view(each.name()).ends_with(":id"); });
      const std::string_view state = sheet.attribute("state").as_string("visible");
      sheets.push_back({sheet.attribute("name").value(), parts[id.value()], state == "visible"});
    }
  }

  [[nodiscard]] std::vector<std::string> table_parts(const Worksheet& sheet) const {
    const std::filesystem::path own = sheet.part;
    const std::string links_part = own.parent_path() / "_rels" / (own.filename().string() + ".rels");
    if (!archive.has(links_part)) {
      return {};
    }
    std::vector<std::string> tables;
    const pugi::xml_document links = archive.load(links_part);
    for (const pugi::xml_node link : links.child("Relationships").children("Relationship")) {
      std::string part = (own.parent_path() / link.attribute("Target").value()).lexically_normal().relative_path();
      if (std::string_view(link.attribute("Type").value()).ends_with("/table") && archive.has(part)) {
        tables.push_back(std::move(part));
      }
    }
    return tables;
  }

  std::string path;
  XlsxArchive archive;
  std::vector<Worksheet> sheets;
  std::vector<std::string> strings;
  std::vector<NumberFormat> styles;
  bool uses_1904_dates = false;
};

// Returns 5 for "A5" or "A2:B5", and 0 if the reference does not end in a row.
unsigned last_row_of(std::string_view reference) {
  return parse_number<unsigned>(reference.substr(reference.find_last_not_of("0123456789") + 1)).value_or(0);
}

// Tells whether the formula is a SUM or SUBTOTAL over earlier rows of the cell's own column, as SUM(C2:C9) is in C10.
bool sums_cells_above(pugi::xml_node cell, unsigned row) {
  std::string formula = cell.child_value("f");
  if ((!formula.starts_with("SUM(") && !formula.starts_with("SUBTOTAL(")) || !formula.ends_with(')')) {
    return false;
  }
  formula.pop_back();
  replace_all(formula, "$", "");
  const std::string_view range = trimmed(std::string_view(formula).substr(formula.find_last_of("(,") + 1));
  const auto letters_of = [](std::string_view reference) { return reference.substr(0, reference.find_first_of("0123456789")); };
  const std::string_view column = letters_of(cell.attribute("r").value());
  const std::size_t colon = range.find(':');
  return colon != std::string_view::npos && letters_of(range) == column && letters_of(range.substr(colon + 1)) == column &&
         last_row_of(range) < row;
}

// The type "str" marks a result that is text, which may be empty.
bool lacks_result(pugi::xml_node cell) {
  return !cell.child("f").empty() && cell.child("v").text().empty() && std::string_view(cell.attribute("t").value()) != "str";
}

class WorksheetRows : public TableRows {
 public:
  WorksheetRows(std::shared_ptr<const Workbook> book, const Worksheet& sheet)
      : book_(std::move(book)),
        name_(sheet.name),
        document_(book_->archive.load(sheet.part)),
        next_(document_.child("worksheet").child("sheetData").child("row")) {
    for (const pugi::xml_node merged : document_.child("worksheet").child("mergeCells").children("mergeCell")) {
      add_merged_range(merged.attribute("ref").value());
    }
    for (const std::string& part : book_->table_parts(sheet)) {
      const pugi::xml_document table = book_->archive.load(part);
      if (table.child("table").attribute("totalsRowCount").as_uint() > 0) {
        totals_rows_.insert(last_row_of(table.child("table").attribute("ref").value()));
      }
    }
  }

  // Keeps the first row although it is hidden, if it has these names.
  void name_header(std::span<const std::string> names) { header_names_.assign(names.begin(), names.end()); }

  [[nodiscard]] bool hides_column(std::size_t column) const override {
    const auto hides = [column](const pugi::xml_node range) {
      return range.attribute("hidden").as_bool() && range.attribute("min").as_uint() <= column + 1 &&
             column < range.attribute("max").as_uint();
    };
    return !document_.child("worksheet").child("cols").find_child(hides).empty();
  }

  [[nodiscard]] bool is_worksheet() const override { return true; }

  bool next(TableRow& row) override {
    if (!next_) {
      return false;
    }
    const unsigned number = next_.attribute("r").as_uint(number_ + 1);
    const bool is_gap = number > number_ + 1;  // blank rows are not stored; one stands for all of them
    number_ = is_gap ? number - 1 : number;
    row = {.cells = {}, .place = place(), .sheet = name_, .number = number_, .is_total = totals_rows_.contains(number_)};
    if (!is_gap) {
      const pugi::xml_node node = std::exchange(next_, next_.next_sibling("row"));
      read_cells(node, row);
      fill_merged_cells(row.cells);
      clear_if_hidden(node, row);
    }
    return true;
  }

  std::vector<std::string> warnings() const override {
    std::vector<std::string> all;
    for (const auto& [warning, first_place] : warnings_) {
      all.push_back(fmt::format("{}: {}", first_place, warning));
    }
    return all;
  }

  void warn(const std::string& warning) { warnings_.try_emplace(warning, place()); }

 private:
  std::string place() const {
    return fmt::format("{}: sheet {:?}{}", book_->path, name_, number_ > 0 ? fmt::format(", row {}", number_) : "");
  }

  struct MergedRange {
    std::size_t column = 0;  // the first, counted from 1
    unsigned last_row = 0;
    std::string text = {};
  };

  // Reads a range such as "A2:A5".
  void add_merged_range(std::string_view range) {
    const std::string_view first = range.substr(0, range.find(':'));
    if (last_row_of(range) > last_row_of(first)) {
      merged_.emplace(last_row_of(first), MergedRange{.column = column_number(first, 1), .last_row = last_row_of(range)});
    }
  }

  // Repeats a merged cell's value in the rows that it spans, unless they have nothing of their own.
  void fill_merged_cells(std::vector<std::string>& cells) {
    for (auto entry = merged_.begin(); !cells.empty() && entry != merged_.end() && entry->first <= number_;) {
      MergedRange& range = entry->second;
      if (range.last_row < number_) {
        entry = merged_.erase(entry);
        continue;
      }
      cells.resize(std::max(cells.size(), range.column));
      std::string& cell = cells[range.column - 1];
      if (entry->first == number_) {
        range.text = cell;
      } else if (cell.empty()) {
        cell = range.text;
      }
      ++entry;
    }
  }

  void keep_number(pugi::xml_node cell, std::size_t column, TableRow& row) const {
    constexpr double kDaysBefore1904 = 1462;
    row.has_formula = row.has_formula || !cell.child("f").empty();
    const std::string_view type = cell.attribute("t").as_string("n");
    const auto value = parse_number<double>(cell.child_value("v"));
    if (!value || !std::isfinite(*value) || (type != "n" && type != "b")) {
      return;
    }
    const NumberFormat format = number_format(cell);
    const double shift = format.style == NumberStyle::kDate && book_->uses_1904_dates ? kDaysBefore1904 : 0;
    row.numbers[column] = {
        .value = *value + shift, .is_boolean = type == "b", .format_id = format.id, .format_code = format.code};
  }

  [[nodiscard]] NumberFormat number_format(pugi::xml_node cell) const {
    const std::size_t style_index = cell.attribute("s").as_uint();
    return style_index < book_->styles.size() ? book_->styles[style_index] : NumberFormat();
  }

  void read_cells(pugi::xml_node row, TableRow& read) const {
    std::vector<std::string>& cells = read.cells;
    std::size_t column = 0, bytes = 0;
    for (const pugi::xml_node cell : row.children("c")) {
      column = column_number(cell.attribute("r").value(), column + 1);
      keep_number(cell, column - 1, read);
      read.is_total = read.is_total || sums_cells_above(cell, number_);
      if (lacks_result(cell)) {
        read.uncomputed.push_back(column - 1);
      }
      std::string text = cell_text(cell);
      bytes += text.size();
      if (bytes > kLargestXlsxPart / kHeaderSearchRows) {
        fail("{}: the row is larger than 32 MiB", place());
      }
      if (!text.empty()) {
        cells.resize(std::max(cells.size(), column));
        cells[column - 1] = std::move(text);
      }
    }
  }

  void clear_if_hidden(pugi::xml_node node, TableRow& row) {
    if (!node.attribute("hidden").as_bool()) {
      return;
    }
    row.uncomputed.clear();
    const bool is_header = node.previous_sibling("row").empty() && count_named_columns(row.cells, header_names_) > 0;
    if (!is_header && !row.cells.empty()) {
      warn("hidden and filtered rows are skipped. To use them, show them and save the file");
      row.cells.clear();
      row.numbers.clear();
    }
  }

  // Converts "AB12" to 28.
  std::size_t column_number(std::string_view reference, std::size_t otherwise) const {
    const std::string_view letters = reference.substr(0, reference.find_first_of("0123456789"));
    std::size_t number = 0;
    for (const char letter : letters) {
      if (letter < 'A' || letter > 'Z' || letters.size() > 3) {
        book_->archive.reject(fmt::format("{:?} is not a cell reference", reference));
      }
      number = 26 * number + static_cast<std::size_t>(letter - 'A') + 1;
    }
    return number > 0 ? number : otherwise;
  }

  std::string cell_text(pugi::xml_node cell) const {
    const std::string_view type = cell.attribute("t").as_string("n"), value = cell.child_value("v");
    if (type == "inlineStr" || value.empty()) {
      return rich_text(cell.child("is"));
    }
    if (type == "s") {
      return shared_string(value);
    }
    if (type == "b") {
      return value == "0" ? "FALSE" : "TRUE";
    }
    const auto number = type == "n" ? parse_number<double>(value) : std::nullopt;
    return number ? format_cell_number(*number, number_format(cell), book_->uses_1904_dates) : unescape_cell_text(value);
  }

  const std::string& shared_string(std::string_view written) const {
    const auto index = parse_number<std::size_t>(written);
    if (!index || *index >= book_->strings.size()) {
      book_->archive.reject(fmt::format("shared string {:?} does not exist", written));
    }
    return book_->strings[*index];
  }

  std::shared_ptr<const Workbook> book_;
  std::string name_;
  pugi::xml_document document_;
  pugi::xml_node next_;
  unsigned number_ = 0;
  std::vector<std::string> header_names_;
  std::set<unsigned> totals_rows_;               // as the sheet's tables declare them
  std::multimap<unsigned, MergedRange> merged_;  // by their first row
  std::map<std::string, std::string> warnings_;  // with the first place of each
};

enum class TableEvidence : std::uint8_t { kEmpty, kText, kColumns, kChatColumns, kNamedColumns };

// Notes beside a table have one column, which has no known name.
TableEvidence evidence_of_table(WorksheetRows& rows, std::span<const std::string> names) {
  TableEvidence evidence = TableEvidence::kEmpty;
  std::size_t seen = 0;
  for (TableRow row; seen < kHeaderSearchRows && rows.next(row);) {
    if (!names.empty() && count_named_columns(row.cells, names) == std::ssize(names)) {
      return TableEvidence::kNamedColumns;
    }
    if (is_chat_header(row.cells)) {
      return TableEvidence::kChatColumns;
    }
    if (!row.cells.empty()) {
      ++seen;
      const bool has_columns = std::ssize(row.cells) - std::ranges::count(row.cells, "") > 1 || has_known_field_name(row.cells);
      evidence = std::max(evidence, has_columns ? TableEvidence::kColumns : TableEvidence::kText);
    }
  }
  return evidence;
}

// The names of the visible sheets that are not empty, and of those with the best evidence.
struct SheetSurvey {
  std::vector<std::string> filled, likeliest;
};

SheetSurvey survey_sheets(const std::shared_ptr<const Workbook>& book, std::span<const std::string> names = {}) {
  SheetSurvey sheets;
  std::map<TableEvidence, std::vector<std::string>> ranked;
  for (const Worksheet& sheet : book->sheets) {
    WorksheetRows rows(book, sheet);
    const TableEvidence evidence = sheet.is_visible ? evidence_of_table(rows, names) : TableEvidence::kEmpty;
    if (evidence != TableEvidence::kEmpty) {
      sheets.filled.push_back(sheet.name);
      ranked[evidence].push_back(sheet.name);
    }
  }
  if (!ranked.empty()) {
    sheets.likeliest = ranked.rbegin()->second;
  }
  return sheets;
}

std::unique_ptr<WorksheetRows> open_named_sheet(const std::shared_ptr<const Workbook>& book, const std::string& name) {
  const auto sheet = std::ranges::find(book->sheets, name, &Worksheet::name);
  if (sheet == book->sheets.end()) {
    fail_usage("{}: there is no sheet {:?} (dataset.subset); there are {}", book->path, name, survey_sheets(book).filled);
  }
  return std::make_unique<WorksheetRows>(book, *sheet);
}

std::unique_ptr<WorksheetRows> open_default_sheet(const std::shared_ptr<const Workbook>& book,
                                                  std::span<const std::string> names) {
  if (book->sheets.size() == 1) {
    return std::make_unique<WorksheetRows>(book, book->sheets.front());
  }
  const auto [filled, likeliest] = survey_sheets(book, names);
  if (filled.empty()) {
    fail("{}: all visible sheets are empty", book->path);
  }
  if (likeliest.size() != 1) {
    fail_usage("{}: the workbook has the sheets {}. Choose one with dataset.subset=NAME", book->path, filled);
  }
  auto rows = open_named_sheet(book, likeliest.front());
  if (filled.size() > 1) {
    rows->warn(fmt::format("only this sheet of {} is read; dataset.subset chooses another", filled));
  }
  return rows;
}

}  // namespace

std::unique_ptr<RecordReader> open_xlsx(const std::string& path, const std::string& sheet, const TableOptions& options) {
  const auto book = std::make_shared<const Workbook>(path);
  auto rows = sheet.empty() ? open_default_sheet(book, options.names) : open_named_sheet(book, sheet);
  rows->name_header(options.names);
  return open_table(path, std::move(rows), options);
}

WorksheetPart read_worksheet_part(const std::string& path, const std::string& sheet) {
  const Workbook book(path);
  const auto found = std::ranges::find(book.sheets, sheet, &Worksheet::name);
  if (found == book.sheets.end()) {
    fail("{} no longer has the sheet {:?}", path, sheet);
  }
  WorksheetPart part{.name = found->part, .xml = book.archive.unpack(found->part)};
  for (const std::string& table : book.table_parts(*found)) {
    part.tables.emplace_back(table, book.archive.unpack(table));
  }
  return part;
}

}  // namespace rhea
