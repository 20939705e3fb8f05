// Excel workbooks: libzip unpacks the parts, and pugixml parses them. A worksheet is loaded into memory as a whole.
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/record_formats.h"
#include "rhea/data/readers/tables/table_reader.h"
#include "rhea/data/readers/tables/xlsx_cells.h"

#include <fmt/ranges.h>
#include <zip.h>
#include <pugixml.hpp>

#include <map>

namespace rhea {
namespace {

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
  explicit XlsxArchive(std::string path)
      : path_(std::move(path)), zip_(::zip_open(path_.c_str(), ZIP_RDONLY, nullptr), &::zip_discard) {
    if (zip_ == nullptr) {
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

 private:
  std::string unpack(const std::string& part) const {
    const std::unique_ptr<zip_file_t, int (*)(zip_file_t*)> file(::zip_fopen(zip_.get(), part.c_str(), ZIP_FL_NOCASE),
                                                                 &::zip_fclose);
    if (file == nullptr) {
      reject(fmt::format("{}: {}", part, ::zip_strerror(zip_.get())));
    }
    std::string text, chunk(std::size_t{64} << 10, '\0');
    while (const zip_int64_t count = ::zip_fread(file.get(), chunk.data(), chunk.size())) {
      if (count < 0 || text.size() > kLargestXlsxPart) {
        reject(fmt::format("{}: {}", part, count < 0 ? ::zip_file_strerror(file.get()) : "larger than 1 GiB"));
      }
      text.append(chunk, 0, static_cast<std::size_t>(count));
    }
    return text;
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

std::vector<NumberStyle> read_number_styles(const pugi::xml_document& part) {
  std::map<int, std::string> codes;
  for (const pugi::xml_node format : part.child("styleSheet").child("numFmts").children("numFmt")) {
    codes[format.attribute("numFmtId").as_int()] = format.attribute("formatCode").value();
  }
  std::vector<NumberStyle> styles;
  for (const pugi::xml_node style : part.child("styleSheet").child("cellXfs").children("xf")) {
    const int id = style.attribute("numFmtId").as_int();
    styles.push_back(classify_number_format(id, codes[id]));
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

  std::string path;
  XlsxArchive archive;
  std::vector<Worksheet> sheets;
  std::vector<std::string> strings;
  std::vector<NumberStyle> styles;
  bool uses_1904_dates = false;
};

class WorksheetRows : public TableRows {
 public:
  WorksheetRows(std::shared_ptr<const Workbook> book, const Worksheet& sheet)
      : book_(std::move(book)),
        name_(sheet.name),
        document_(book_->archive.load(sheet.part)),
        next_(document_.child("worksheet").child("sheetData").child("row")) {}

  bool next(TableRow& row) override {
    if (!next_) {
      return false;
    }
    const unsigned number = next_.attribute("r").as_uint(number_ + 1);
    const bool is_gap = number > number_ + 1;  // blank rows are not stored; one stands for all of them
    number_ = is_gap ? number - 1 : number;
    row = {.cells = {}, .place = place()};
    if (!is_gap) {
      read_cells(std::exchange(next_, next_.next_sibling("row")), row.cells);
    }
    return true;
  }

  bool is_ragged() const override { return true; }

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

  void read_cells(pugi::xml_node row, std::vector<std::string>& cells) {
    std::size_t column = 0, bytes = 0;
    for (const pugi::xml_node cell : row.children("c")) {
      column = column_number(cell.attribute("r").value(), column + 1);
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
    if (!cells.empty() && row.attribute("hidden").as_bool()) {
      warn("hidden and filtered rows are read too");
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

  std::string cell_text(pugi::xml_node cell) {
    const std::string_view type = cell.attribute("t").as_string("n"), value = cell.child_value("v");
    if (value.empty() && type != "str" && !cell.child("f").empty()) {
      warn("formulas without a stored result are read as empty cells. Open and save the file in a spreadsheet program");
    }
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
    return number ? number_text(*number, cell.attribute("s").as_uint()) : unescape_cell_text(value);
  }

  const std::string& shared_string(std::string_view written) const {
    const auto index = parse_number<std::size_t>(written);
    if (!index || *index >= book_->strings.size()) {
      book_->archive.reject(fmt::format("shared string {:?} does not exist", written));
    }
    return book_->strings[*index];
  }

  std::string number_text(double number, std::size_t style_index) {
    const NumberStyle style = style_index < book_->styles.size() ? book_->styles[style_index] : NumberStyle::kPlain;
    if (style == NumberStyle::kDecorated) {
      warn(
          "numbers are read without their display format (currency, rounding, leading zeros). To keep it, save as \"CSV UTF-8\"");
    }
    return format_cell_number(number, style, book_->uses_1904_dates);
  }

  std::shared_ptr<const Workbook> book_;
  std::string name_;
  pugi::xml_document document_;
  pugi::xml_node next_;
  unsigned number_ = 0;
  std::map<std::string, std::string> warnings_;  // with the first place of each
};

// The names of the visible sheets that are not empty, and of those with known chat columns.
struct SheetSurvey {
  std::vector<std::string> filled, with_chats;
};

SheetSurvey survey_sheets(const std::shared_ptr<const Workbook>& book) {
  SheetSurvey sheets;
  for (const Worksheet& sheet : book->sheets) {
    WorksheetRows rows(book, sheet);
    std::size_t seen = 0;
    bool has_chats = false;
    for (TableRow row; sheet.is_visible && !has_chats && seen < kHeaderSearchRows && rows.next(row);) {
      seen += row.cells.empty() ? 0 : 1;
      has_chats = is_chat_header(row.cells);
    }
    if (seen > 0) {
      sheets.filled.push_back(sheet.name);
    }
    if (has_chats) {
      sheets.with_chats.push_back(sheet.name);
    }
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

std::unique_ptr<WorksheetRows> open_default_sheet(const std::shared_ptr<const Workbook>& book) {
  if (book->sheets.size() == 1) {
    return std::make_unique<WorksheetRows>(book, book->sheets.front());
  }
  const auto [filled, with_chats] = survey_sheets(book);
  if (filled.empty()) {
    fail("{}: all visible sheets are empty", book->path);
  }
  if (filled.size() == 1) {
    return open_named_sheet(book, filled.front());
  }
  if (with_chats.size() != 1) {
    fail_usage("{}: the workbook has the sheets {}. Choose one with dataset.subset=NAME", book->path, filled);
  }
  auto rows = open_named_sheet(book, with_chats.front());
  rows->warn(fmt::format("only this sheet of {} is read; dataset.subset chooses another", filled));
  return rows;
}

}  // namespace

std::unique_ptr<RecordReader> open_xlsx(const std::string& path, const std::string& sheet) {
  const auto book = std::make_shared<const Workbook>(path);
  return open_table(path, sheet.empty() ? open_default_sheet(book) : open_named_sheet(book, sheet));
}

}  // namespace rhea
