// The cells of an .xlsx file are read as a spreadsheet program shows them.
#include "rhea/data/readers/tables/table_reader.h"

#include "rhea/data/readers/record_formats.h"
#include "tests/unit/core/messages.h"
#include "tests/unit/core/parsed_json.h"
#include "tests/unit/data/fixtures.h"

#include <fmt/ranges.h>
#include <zip.h>

namespace rhea::test {
namespace {

class XlsxFile : public ::testing::Test {
 protected:
  // A cell is a text, or its XML.
  static std::string row(std::initializer_list<std::string_view> cells, std::string_view attributes = "") {
    std::string xml;
    for (const std::string_view cell : cells) {
      xml += cell.starts_with('<') ? std::string(cell) : fmt::format("<c t='inlineStr'><is><t>{}</t></is></c>", cell);
    }
    return fmt::format("<row {}>{}</row>", attributes, xml);
  }

  void set_sheet(const std::string& name, std::string_view rows, std::string_view merged = "", const char* state = "visible") {
    states_[name] = state;
    parts_[name] = fmt::format("<worksheet><x:sheetData>{}</x:sheetData><mergeCells>{}</mergeCells></worksheet>", rows, merged);
  }

  // Sets warnings_, and returns the cells with "," between them and "|" between the records.
  std::string read(const std::string& sheet = "") {
    const auto reader = open_xlsx(save(), sheet, options_);
    std::vector<std::string> records;
    for (std::string json; reader->next(json);) {
      const ParsedJson record(json);
      std::vector<std::string_view> cells;
      for (const auto& [name, cell] : record.top().fields()) {
        cells.push_back(cell.string());
      }
      records.push_back(fmt::to_string(fmt::join(cells, ",")));
    }
    warnings_ = fmt::to_string(fmt::join(reader->warnings(), "\n"));
    return fmt::to_string(fmt::join(records, "|"));
  }

  std::string shown(double value, int format, std::string_view code = "") {
    parts_["styles"] = fmt::format(
        "<styleSheet><numFmts><numFmt numFmtId='164' formatCode='{}'/></numFmts>"
        "<cellXfs><xf numFmtId='0'/><xf numFmtId='{}'/></cellXfs></styleSheet>",
        code, format);
    set_sheet("A", row({"text"}) + row({fmt::format("<c s='1'><v>{}</v></c>", value)}));
    return read();
  }

  std::map<std::string, std::string> parts_;
  bool uses_1904_dates_ = false;
  TableOptions options_;
  std::string warnings_;

 private:
  std::string save() {
    std::map<std::string, std::string> files;
    std::string links;
    for (const auto& [name, xml] : parts_) {
      links += fmt::format("<Relationship Id='{0}' Type='/{0}' Target='{1}{0}.xml'/>", name, name == "styles" ? "/xl/" : "");
      files[fmt::format("xl/{}.xml", name)] = xml;
    }
    std::string sheets;
    for (const auto& [name, state] : states_) {
      sheets += fmt::format("<sheet name='{0}' r:id='{0}' state='{1}'/>", name, state);
    }
    files["xl/_rels/workbook.xml.rels"] = fmt::format("<Relationships>{}</Relationships>", links);
    files["xl/workbook.xml"] =
        fmt::format("<workbook><workbookPr date1904='{}'/><sheets>{}</sheets></workbook>", uses_1904_dates_, sheets);
    std::string path = folder_ / "book.xlsx";
    zip_t* archive = ::zip_open(path.c_str(), ZIP_CREATE | ZIP_TRUNCATE, nullptr);
    for (const auto& [name, xml] : files) {
      ::zip_file_add(archive, name.c_str(), ::zip_source_buffer(archive, xml.data(), xml.size(), 0), 0);
    }
    EXPECT_EQ(::zip_close(archive), 0);
    return path;
  }

  Folder folder_;
  std::map<std::string, std::string> states_;
};

TEST_F(XlsxFile, AMergedCellFillsExactlyItsRows) {
  const std::string rows = row({"q", "team"}) + row({"a", "x"}) + row({"b"}) + row({}) + row({"c", "own"}) + row({"d"});
  set_sheet("A", rows + row({"e"}) + row({"f", "y"}) + row({"", "z"}), "<mergeCell ref='B2:B6'/><mergeCell ref='A8:A9'/>");
  EXPECT_EQ(read(), "a,x|b,x|c,own|d,x|e,|f,y|f,z");
}

TEST_F(XlsxFile, BuiltInNumberFormats) {
  for (const int date : {14, 17, 22, 27, 36, 50, 58}) {
    EXPECT_EQ(shown(45352.75, date), "2024-03-01 18:00") << date;
  }
  for (const int time : {18, 21, 32, 45, 47}) {
    EXPECT_EQ(shown(0.43751157, time), "10:30:01") << time;
  }
  for (const int percent : {9, 10}) {
    EXPECT_EQ(shown(0.07, percent), "7%");
  }
  for (const int plain : {0, 1, 49}) {
    EXPECT_EQ(shown(123456789012345, plain), "123456789012345");
    EXPECT_EQ(warnings_, "");
  }
  EXPECT_EQ(shown(0.1 + 0.2, 4), "0.3");
  EXPECT_EQ(warnings_, "");
}

TEST_F(XlsxFile, CustomNumberFormats) {
  for (const auto& [value, code, text] : {std::tuple{45352.0, "DD.MM.YYYY", "2024-03-01"},
                                          {1.5, "[h]:mm", "36:00"},
                                          {0.125, "0.0%", "12.5%"},
                                          {3, R"(0 "days")", "3"},
                                          {3, R"([Red]0\h)", "3"},
                                          {2.5, "000", "2.5"},
                                          {0, "00", "00"},
                                          {2138, "00000", "02138"}}) {
    EXPECT_EQ(shown(value, 164, code), text) << code;
  }
}

TEST_F(XlsxFile, BothDateSystems) {
  EXPECT_EQ(shown(59, 14), "1900-02-28");
  EXPECT_EQ(shown(61, 14), "1900-03-01");
  EXPECT_EQ(shown(-1, 14), "-1");
  TableRow last;
  options_.on_row = [&last](const TableRow& each, RowRole) { last = each; };
  uses_1904_dates_ = true;
  EXPECT_EQ(shown(43890, 14), "2024-03-01");
  EXPECT_EQ(last.numbers.at(0).value, 45352);
  EXPECT_EQ(shown(0.5, 20), "12:00");
  EXPECT_EQ(last.numbers.at(0).value, 0.5);
}

TEST_F(XlsxFile, TextsBooleansAndFormulas) {
  parts_["sharedStrings"] = "<sst><si/><si><r><t>a</t></r><r><t> </t></r><r><t>_x000A_b</t></r><rPh><t>c</t></rPh></si></sst>";
  for (const auto& [cell, text] : {std::pair{"<c t='s'><v>1</v></c>", "a \nb"},
                                   {"<c t='b'><v>0</v></c>", "FALSE"},
                                   {"<c t='b'><v>1</v></c>", "TRUE"},
                                   {"<c t='str'><f>A1</f><v>007</v></c>", "007"},
                                   {"<c t='e'><v>#N/A</v></c>", "#N/A"},
                                   {"<c><f>1+1</f></c>", ""}}) {
    set_sheet("A", row({"q", "a"}) + row({"x", cell}));
    EXPECT_EQ(read(), std::string("x,") + text);
  }
}

TEST_F(XlsxFile, RowsAndCellsKeepTheirPlaces) {
  const std::string header = row({"q", "<c r='Z1'/>", "a", "b"});
  set_sheet("A", header + row({"x", "<c r='AB9'><v>1</v></c>"}, "r='9'") + row({"y"}, "r='11' hidden='1'"));
  EXPECT_EQ(read(), "x,,1");
  expect_has(warnings_, "row 11: hidden and filtered rows are skipped");
}

TEST_F(XlsxFile, GroupTitlesAreNoHeader) {
  for (const char* corner : {"Order", "prompt"}) {
    set_sheet("A", row({corner, "", "Details"}) + row({"prompt", "zip", "price", "day"}) + row({"a", "b", "c", "d"}));
    EXPECT_EQ(read(), "a,b,c,d") << corner;
  }
}

TEST_F(XlsxFile, TheLikeliestVisibleSheetIsRead) {
  set_sheet("A", row({"Read me"}));
  set_sheet("B", row({"prompt", "response"}) + row({"b", "1"}), "", "hidden");
  set_sheet("C", row({"mail", "team"}) + row({"c", "2"}));
  EXPECT_EQ(read(), "c,2");
  expect_has(warnings_, R"(only this sheet of ["A", "C"])");
  set_sheet("D", row({"mail", "day"}) + row({"d", "3"}));
  EXPECT_SAYS(read(), "Choose one with dataset.subset");
  set_sheet("E", row({"prompt", "response"}) + row({"e", "4"}));
  EXPECT_EQ(read(), "e,4");
  options_.names = {"Mail", "day"};
  EXPECT_EQ(read(), "d,3");
  EXPECT_EQ(read("B"), "b,1");
  EXPECT_SAYS(read("F"), "there is no sheet");
}

}  // namespace
}  // namespace rhea::test
