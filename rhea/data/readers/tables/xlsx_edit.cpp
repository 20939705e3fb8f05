#include "rhea/data/readers/tables/xlsx_edit.h"

#include "rhea/core/files.h"
#include "rhea/core/text.h"
#include "rhea/tokenizers/text/pattern.h"

#include <zip.h>
#include <algorithm>
#include <pugixml.hpp>
#include <sstream>

namespace rhea {
namespace {

std::string column_letters(std::size_t number) {
  std::string letters;
  for (; number > 0; number = (number - 1) / 26) {
    letters.insert(0, 1, static_cast<char>('A' + ((number - 1) % 26)));
  }
  return letters;
}

// Of "AB12", or of the end of "A1:AB12". 0: none.
std::size_t last_column_of(std::string_view reference) {
  std::size_t number = 0;
  for (const char letter : reference.substr(reference.find(':') + 1)) {
    number = letter >= 'A' && letter <= 'Z' ? (26 * number) + static_cast<std::size_t>(letter - 'A') + 1 : number;
  }
  return number;
}

// Moves the right end of an element's "ref", such as A1:B6.
void extend_range(pugi::xml_node element, std::size_t last_column) {
  const std::string range = element.attribute("ref").value();
  const std::size_t colon = range.find(':');
  const std::size_t row = range.find_first_of("0123456789", colon + 1);
  if (row != std::string::npos && last_column_of(range) < last_column) {
    element.attribute("ref").set_value(
        fmt::format("{}:{}{}", range.substr(0, colon), column_letters(last_column), range.substr(row)).c_str());
  }
}

std::string cell_text_xml(const std::string& text) {
  std::string xml;
  for (const char c : escape_cell_text(text)) {
    if (c == '<' || c == '>' || c == '&') {
      xml += fmt::format("&#{};", static_cast<int>(c));
    } else if (static_cast<unsigned char>(c) < ' ' && c != '\n' && c != '\t') {
      xml += fmt::format("_x{:04X}_", static_cast<int>(c));
    } else {
      xml += c;
    }
  }
  return xml;
}

// pugixml writes every attribute in double quotes, also one that stood in single quotes and holds a double one.
struct QuoteEscaper : pugi::xml_tree_walker {
  bool for_each(pugi::xml_node& node) override {
    for (pugi::xml_attribute attribute : node.attributes()) {
      std::string escaped = attribute.value();
      replace_all(escaped, "\"", "&quot;");
      if (escaped != attribute.value()) {
        attribute.set_value(escaped.c_str());
      }
    }
    return true;
  }
};

// Entities are neither decoded nor encoded, so the text of the other cells stays byte for byte.
class SheetEditor {
 public:
  explicit SheetEditor(const std::string& xml) {
    constexpr unsigned kVerbatim = pugi::parse_ws_pcdata | pugi::parse_cdata | pugi::parse_comments | pugi::parse_pi;
    document_.load_buffer(xml.data(), xml.size(), kVerbatim);  // the reader has accepted it
    QuoteEscaper escaper;
    document_.traverse(escaper);
    const std::string root = document_.document_element().name();
    prefix_ = root.substr(0, root.find(':') + 1);
  }

  // Returns the number of the first added column.
  std::size_t add(const AddedRows& rows) {
    const std::size_t count = rows.begin()->second.size();
    const std::size_t first = first_free_column(count);
    if (first + count - 1 > kXlsxColumns) {
      fail("the sheet has no room for {} more columns. Write .csv or .jsonl", count);
    }
    show_columns(first, first + count - 1);
    std::uint32_t number = 0;
    for (const pugi::xml_node row : children(section("sheetData"), "row")) {
      number = row.attribute("r").as_uint(number + 1);
      if (rows.contains(number)) {
        add_cells(row, number, first, rows.at(number), /*is_header=*/number == rows.begin()->first);
      }
    }
    pugi::xml_attribute range = section("dimension").attribute("ref");
    range.set_value(
        fmt::format("A1:{}{}", column_letters(std::max(last_column_of(range.value()), first + count - 1)), number).c_str());
    extend_range(section("autoFilter"), first + count - 1);
    return first;
  }

  // For the part of a table instead of a sheet. Excel needs a name for each column, so they must adjoin the table.
  void add_to_table(const AddedRows& rows, std::size_t first) {
    const pugi::xml_node table = document_.document_element();
    const std::string_view range = table.attribute("ref").value();
    const auto& [header_row, header] = *rows.begin();
    const std::string_view first_row = trimmed(range.substr(0, range.find(':')), "ABCDEFGHIJKLMNOPQRSTUVWXYZ");
    if (first_row != std::to_string(header_row)) {
      return;
    }
    if (last_column_of(range) + 1 != first) {
      fail_usage(
          "columns to the right of the table {} would keep the predictions from being sorted with it. Extend the table over "
          "them, or write .csv or .jsonl",
          range);
    }
    pugi::xml_node columns = section("tableColumns");
    unsigned id = 0;
    for (const pugi::xml_node column : children(columns, "tableColumn")) {
      id = std::max(id, column.attribute("id").as_uint());
    }
    for (const AddedCell& cell : header) {
      std::string name = cell_text_xml(cell.text);
      replace_all(name, "\"", "&quot;");
      pugi::xml_node column = append(columns, "tableColumn");
      column.append_attribute("id").set_value(++id);
      column.append_attribute("name").set_value(name.c_str());
    }
    columns.attribute("count").set_value(children(columns, "tableColumn").size());
    extend_range(table, first + header.size() - 1);
    extend_range(section("autoFilter"), first + header.size() - 1);
  }

  [[nodiscard]] std::string xml() const {
    std::ostringstream text;
    document_.save(text, "", pugi::format_raw | pugi::format_no_escapes, pugi::encoding_utf8);
    return text.str();
  }

 private:
  [[nodiscard]] pugi::xml_node section(const char* name) const {
    return document_.document_element().child((prefix_ + name).c_str());
  }
  pugi::xml_node append(pugi::xml_node parent, const char* name) const { return parent.append_child((prefix_ + name).c_str()); }

  [[nodiscard]] std::vector<pugi::xml_node> children(pugi::xml_node parent, const char* name) const {
    const std::string full_name = prefix_ + name;
    const auto range = parent.children(full_name.c_str());
    return {range.begin(), range.end()};
  }

  [[nodiscard]] std::map<std::size_t, pugi::xml_node> cells_by_column(pugi::xml_node row) const {
    std::map<std::size_t, pugi::xml_node> cells;
    std::size_t column = 0;
    for (const pugi::xml_node cell : children(row, "c")) {
      column = std::max(last_column_of(cell.attribute("r").value()), column + 1);
      cells[column] = cell;
    }
    return cells;
  }

  // An empty cell with a style is free: a blank column would keep the predictions from being sorted with their rows.
  [[nodiscard]] std::size_t first_free_column(std::size_t count) const {
    std::size_t last = 0;
    for (const pugi::xml_node row : children(section("sheetData"), "row")) {
      for (const auto& [column, cell] : cells_by_column(row)) {
        last = std::max(last, cell.first_child().empty() ? 0 : column);
      }
    }
    for (const pugi::xml_node merged : children(section("mergeCells"), "mergeCell")) {
      const std::size_t end = last_column_of(merged.attribute("ref").value());
      last = std::max(last, end < kXlsxColumns ? end : 0);
    }
    for (const pugi::xml_node range : children(section("cols"), "col")) {
      const std::size_t end = range.attribute("max").as_uint();
      if (range.attribute("hidden").as_bool() && range.attribute("min").as_uint() <= last + count &&
          end + count <= kXlsxColumns) {
        last = std::max(last, end);
      }
    }
    return last + 1;
  }

  // Widens the added columns, unless the sheet has a width for them. It may hide all columns beyond its data.
  void show_columns(std::size_t first, std::size_t last) {
    constexpr int kWidth = 18;
    pugi::xml_node ranges = section("cols");
    if (ranges.empty()) {
      ranges = document_.document_element().insert_child_before((prefix_ + "cols").c_str(), section("sheetData"));
    }
    const std::vector<pugi::xml_node> all = children(ranges, "col");
    if (!all.empty() && all.back().attribute("max").as_uint() >= first) {
      const pugi::xml_node rest = all.back();
      if (rest.attribute("hidden").as_bool() && rest.attribute("min").as_uint() <= last) {
        if (rest.attribute("min").as_uint() < first) {
          ranges.insert_copy_before(rest, rest).attribute("max").set_value(first - 1);
        }
        rest.attribute("min").set_value(last + 1);
      }
      return;
    }
    pugi::xml_node added = append(ranges, "col");
    added.append_attribute("min").set_value(first);
    added.append_attribute("max").set_value(last);
    added.append_attribute("width").set_value(kWidth);
    added.append_attribute("customWidth").set_value(1);
  }

  void add_cells(pugi::xml_node row, std::uint32_t number, std::size_t column, const std::vector<AddedCell>& cells,
                 bool is_header) const {
    const auto own = cells_by_column(row);
    const auto left = std::ranges::find_if(own, [](const auto& entry) { return !entry.second.first_child().empty(); });
    const auto right = own.lower_bound(column + cells.size());
    std::for_each(own.lower_bound(column), right, [&row](const auto& entry) { row.remove_child(entry.second); });
    row.remove_attribute("spans");
    for (const AddedCell& added : cells) {
      pugi::xml_node cell =
          right == own.end() ? append(row, "c") : row.insert_child_before((prefix_ + "c").c_str(), right->second);
      cell.append_attribute("r").set_value(fmt::format("{}{}", column_letters(column++), number).c_str());
      if (is_header && left != own.end()) {
        cell.append_copy(left->second.attribute("s"));
      }
      set_value(cell, added);
    }
  }

  void set_value(pugi::xml_node cell, const AddedCell& added) const {
    if (added.number) {
      cell.append_attribute("t").set_value(added.number->is_boolean ? "b" : "n");
      append(cell, "v").text().set(fmt::to_string(added.number->value).c_str());
    } else if (!added.text.empty()) {
      cell.append_attribute("t").set_value("inlineStr");
      pugi::xml_node text = append(append(cell, "is"), "t");
      text.append_attribute("xml:space").set_value("preserve");
      text.text().set(cell_text_xml(added.text).c_str());
    }
  }

  pugi::xml_document document_;
  std::string prefix_;  // of the elements, with its colon
};

void replace_archive_part(const std::filesystem::path& path, const std::string& name, const std::string& contents) {
  std::unique_ptr<zip_t, void (*)(zip_t*)> archive(::zip_open(path.c_str(), 0, nullptr), &::zip_discard);
  if (archive == nullptr) {
    fail("cannot write {}", path.string());
  }
  zip_source_t* source = ::zip_source_buffer(archive.get(), contents.data(), contents.size(), 0);
  const bool is_replaced =
      ::zip_file_replace(archive.get(), ::zip_name_locate(archive.get(), name.c_str(), ZIP_FL_NOCASE), source, 0) == 0;
  if (!is_replaced) {
    ::zip_source_free(source);
  }
  if (!is_replaced || ::zip_close(archive.get()) != 0) {
    fail("cannot write {}: {}", path.string(), ::zip_strerror(archive.get()));
  }
  std::ignore = archive.release();  // zip_close() has freed it
}

}  // namespace

// Spreadsheets read _x0041_ as "A", and XML forbids two characters that the library does not escape.
std::string escape_cell_text(std::string text) {
  constexpr std::size_t kEscapeEnd = 6;
  for (std::size_t at = text.find("_x"); at != std::string::npos; at = text.find("_x", at + 1)) {
    if (text.find_first_not_of("0123456789abcdefABCDEF", at + 2) == at + kEscapeEnd && text[at + kEscapeEnd] == '_') {
      text.insert(at, "_x005F");
      at += kEscapeEnd;
    }
  }
  replace_all(text, "\xEF\xBF\xBE", "_xFFFE_");
  replace_all(text, "\xEF\xBF\xBF", "_xFFFF_");
  return text;
}

void copy_xlsx_with_columns(const std::filesystem::path& source, const std::string& sheet, const AddedRows& rows,
                            const std::filesystem::path& copy) {
  const WorksheetPart part = read_worksheet_part(source.string(), sheet);
  SheetEditor editor(part.xml);
  const std::size_t first = editor.add(rows);
  std::map<std::string, std::string> parts = {{part.name, editor.xml()}};
  for (const auto& [name, xml] : part.tables) {
    SheetEditor table(xml);
    table.add_to_table(rows, first);
    parts[name] = table.xml();
  }
  if (!copy.empty()) {
    write_file(copy, read_file(source, std::filesystem::file_size(source)));
    std::ranges::for_each(parts, [&copy](const auto& each) { replace_archive_part(copy, each.first, each.second); });
  }
}

}  // namespace rhea
