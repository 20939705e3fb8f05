// CSV and TSV files (RFC 4180).
//
// Fields in double quotes may hold separators, line ends, and quotes written twice. Lines end with \n, \r\n or \r. Empty lines
// between rows are skipped.
#include "rhea/core/error.h"
#include "rhea/core/text.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/record_formats.h"
#include "rhea/data/readers/tables/table_reader.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <string_view>
#include <vector>

namespace rhea {
namespace {

struct CsvDialect {
  char separator = ',';
  bool skips_initial_space = false;  // the header is written "a, b"
  std::size_t preamble_bytes = 0;    // of Excel's "sep=;" line, without its line end
};

using CsvCells = std::vector<std::string>;

// Splits off one row. Never fails, since most separators that are tried are wrong.
CsvCells take_sample_row(std::string_view& text, char separator) {
  CsvCells cells(1);
  bool is_quoted = false, may_open = true;
  for (; !text.empty() && (is_quoted || (text[0] != '\n' && text[0] != '\r')); text.remove_prefix(1)) {
    if (text[0] == '"' && (is_quoted || may_open)) {
      is_quoted = !is_quoted;
      may_open = true;
    } else if (text[0] == separator && !is_quoted) {
      cells.emplace_back();
      may_open = true;
    } else {
      cells.back() += text[0];
      may_open = may_open && text[0] == ' ';
    }
  }
  return cells;
}

// The first rows of the file as one separator splits them.
class CsvSample {
 public:
  CsvSample(std::string_view text, char separator) : separator_(separator) {
    while (!text.empty() && rows_.size() < kHeaderSearchRows) {
      CsvCells cells = take_sample_row(text, separator);
      const bool may_be_cut = text.empty() && !rows_.empty();
      if (!may_be_cut && (cells.size() > 1 || !trimmed(cells[0]).empty())) {
        rows_.push_back(std::move(cells));
      }
      text.remove_prefix(text.empty() ? 0 : 1);
    }
  }

  bool starts_with_known_name() const { return !rows_.empty() && has_known_field_name(rows_[0]); }
  bool has_known_header() const {
    return std::ranges::any_of(rows_, [](const CsvCells& row) { return row.size() > 1 && is_chat_header(row); });
  }
  bool splits_first_row() const { return !rows_.empty() && rows_[0].size() > 1; }
  bool is_rectangular() const { return rows_.empty() || rows_of_width(rows_[0].size()) == std::ssize(rows_); }

  // Counts the rows that agree on a width above one.
  std::ptrdiff_t agreement() const {
    std::ptrdiff_t most = 0;
    for (const CsvCells& row : rows_) {
      most = std::max(most, row.size() > 1 ? rows_of_width(row.size()) : 0);
    }
    return most;
  }

  [[nodiscard]] std::ptrdiff_t named_columns(std::span<const std::string> names) const {
    std::ptrdiff_t most = 0;
    for (const CsvCells& row : rows_) {
      most = std::max(most, count_named_columns(row, names));
    }
    return most;
  }

  CsvDialect dialect() const {
    const auto header = std::ranges::find_if(rows_, [](const CsvCells& row) { return row.size() > 1; });
    const auto is_spaced = [](const std::string& cell) { return cell.starts_with(' '); };
    return {.separator = separator_,
            .skips_initial_space = header != rows_.end() && std::all_of(header->begin() + 1, header->end(), is_spaced)};
  }

 private:
  std::ptrdiff_t rows_of_width(std::size_t width) const { return std::ranges::count(rows_, width, &CsvCells::size); }

  char separator_;
  std::vector<CsvCells> rows_;
};

// samples[0] is that of the expected separator.
const CsvSample& best_sample(const std::vector<CsvSample>& samples) {
  const CsvSample& expected = samples.front();
  if (expected.is_rectangular() && expected.splits_first_row()) {
    return expected;
  }
  for (const auto evidence : {&CsvSample::starts_with_known_name, &CsvSample::has_known_header}) {
    if (const auto found = std::ranges::find_if(samples, evidence); found != samples.end()) {
      return *found;
    }
  }
  const bool is_one_column = expected.is_rectangular() && std::ranges::none_of(samples, &CsvSample::splits_first_row);
  return is_one_column ? expected : *std::ranges::max_element(samples, {}, &CsvSample::agreement);
}

// Chooses among comma, semicolon, tab and pipe. `expected`, which the extension implies, wins whenever it fits.
CsvDialect detect_csv_dialect(std::string_view beginning, char expected, std::span<const std::string> names) {
  constexpr std::string_view kDeclaration = "sep=";
  const std::string_view first_line = beginning.substr(0, beginning.find_first_of("\r\n"));
  if (const auto declared = trimmed(first_line, "\"");
      declared.starts_with(kDeclaration) && declared.size() == kDeclaration.size() + 1) {
    return {.separator = declared.back(), .preamble_bytes = first_line.size()};
  }
  std::vector<CsvSample> samples;
  for (const char separator : {expected, ';', '\t', '|', ','}) {
    samples.emplace_back(beginning, separator);
  }
  const CsvSample* best = &best_sample(samples);
  for (const CsvSample& sample : samples) {
    if (sample.named_columns(names) > best->named_columns(names)) {
      best = &sample;
    }
  }
  return best->dialect();
}

// Tells whether a quoted field has exactly the tabs of one table row per line break. It does if a quote at the start of a cell
// was taken to be closed by a quote in the same column further down. Commas are too common in text to conclude that.
bool swallows_tsv_rows(std::string_view field, std::size_t columns) {
  std::size_t tabs = 0, breaks = 0;
  bool was_break = false;
  for (const char c : field) {
    const bool is_break = c == '\n' || c == '\r';
    breaks += is_break && !was_break ? 1 : 0;
    tabs += c == '\t' ? 1 : 0;
    was_break = is_break;
  }
  return tabs > 0 && tabs == breaks * (columns - 1);
}

// Returns the position after the quote that closes the one at the start, or npos.
std::size_t end_of_quoted(std::string_view text) {
  std::size_t at = text.find('"', 1);
  while (at != std::string_view::npos && text.substr(at).starts_with("\"\"")) {
    at = text.find('"', at + 2);
  }
  return at == std::string_view::npos ? at : at + 1;
}

// Many TSV files have no quoting. That shows where all lines have the same tabs, and a field that begins with a quote is not
// closed as it would have to be.
bool has_literal_quotes(std::string_view text) {
  text = text.substr(0, text.rfind('\n') + 1);
  std::set<std::ptrdiff_t> tabs;
  for (std::string_view rest = text; !rest.empty(); rest.remove_prefix(rest.find('\n') + 1)) {
    if (const std::string_view line = rest.substr(0, rest.find('\n')); !trimmed(line).empty()) {
      tabs.insert(std::ranges::count(line, '\t'));
    }
  }
  while (tabs.size() == 1 && !tabs.contains(0) && !text.empty()) {
    const std::size_t end = text.starts_with('"') ? end_of_quoted(text) : 0;
    if (end == std::string_view::npos) {
      return std::ranges::count(text, '\n') > 1;  // else the sample may end inside it
    }
    const std::size_t next = text.find_first_of("\t\n", end);
    if (end > 0 && !trimmed(text.substr(end, next - end)).empty()) {
      return true;
    }
    text.remove_prefix(next + 1);
  }
  return false;
}

class CsvReader : public TableRows {
 public:
  CsvReader(std::string path, InputBuffer input, char separator, const TableOptions& options, std::size_t largest_row)
      : path_(std::move(path)),
        input_(std::move(input)),
        dialect_(detect_csv_dialect(input_.refill() ? input_.rest() : "", separator, options.names)),
        largest_row_(largest_row),
        keeps_text_(options.on_row != nullptr) {
    has_literal_quotes_ = dialect_.separator == '\t' && has_literal_quotes(input_.rest());
    consume(dialect_.preamble_bytes);
  }

  bool next(TableRow& row) override {
    if (!read_row()) {
      return false;
    }
    row.place = place();
    row.text = std::exchange(text_, {});
    row.separator = dialect_.separator;
    row.cells.resize(ends_.size());
    for (std::size_t i = 0; i < ends_.size(); ++i) {
      const std::size_t begin = i == 0 ? 0 : ends_[i - 1];
      row.cells[i].assign(row_, begin, ends_[i] - begin);
    }
    check_merged_rows(row);
    return true;
  }

 private:
  void consume(std::size_t bytes) {
    if (keeps_text_) {
      text_ += input_.rest().substr(0, bytes);
    }
    input_.use(bytes);
  }

  void check_merged_rows(const TableRow& row) const {
    const auto is_merged = [&](const std::string& cell) { return swallows_tsv_rows(cell, row.cells.size()); };
    if (dialect_.separator == '\t' && std::ranges::any_of(row.cells, is_merged)) {
      fail_usage(
          "{}: a quote at the start of a field joins this line and the next into one record, but they look like separate rows. "
          "If the quote is text, put the field in quotes and double the quotes inside it. If they are one record, save the file "
          "as CSV",
          row.place);
    }
  }

  std::string place() const { return fmt::format("{}:{}", path_, first_); }

  // False at the end of the file.
  bool read_row() {
    constexpr std::size_t kMostColumns = std::size_t{1} << 16;
    first_ = line_;
    row_.clear();
    ends_.clear();
    if (!input_.refill()) {
      return false;
    }
    while (!read_line_end()) {
      if (!ends_.empty()) {
        if (input_.rest().front() != dialect_.separator) {
          fail("{}: field {} has text after its closing quote; write a quote inside a field as \"\"", place(), ends_.size());
        }
        consume(1);
      }
      if (ends_.size() == kMostColumns) {
        fail("{}: the row has more than {} fields", place(), kMostColumns);
      }
      read_field();
    }
    return true;
  }

  void skip_spaces() {
    while (dialect_.separator != ' ' && input_.refill() && input_.rest().front() == ' ') {
      consume(1);
    }
  }

  void read_field() {
    if (dialect_.skips_initial_space && !ends_.empty()) {
      skip_spaces();
    }
    const std::size_t begin = row_.size();
    if (!has_literal_quotes_ && input_.refill() && input_.rest().front() == '"') {
      consume(1);
      read_quoted();
      if (dialect_.separator == '\t' && row_.find_first_of("\t\r\n", begin) == std::string::npos) {
        read_after_quoted_word(begin);
      }
      skip_spaces();
    } else {
      read_plain();
    }
    ends_.push_back(row_.size());
    if (row_.find('\0', begin) != std::string::npos) {  // strings in JSON must not have such bytes either
      fail("{}: field {} has a NUL byte: the file is corrupt, or is UTF-16 and must be converted to UTF-8", place(),
           ends_.size());
    }
  }

  void read_plain() {
    read_until([this](char c) { return c == dialect_.separator || c == '\n' || c == '\r'; }, first_, "");
  }

  // If text follows, the quotes were text too.
  void read_after_quoted_word(std::size_t begin) {
    const std::size_t end = row_.size();
    read_plain();
    if (trimmed(std::string_view(row_).substr(end)).empty()) {
      row_.resize(end);
    } else {
      row_.insert(end, 1, '"').insert(begin, 1, '"');
    }
  }

  // What follows the opening quote, up to the closing one.
  void read_quoted() {
    const std::uint64_t opened = line_;
    const std::size_t begin = row_.size();
    while (read_until([](char c) { return c == '"'; }, opened, ": is the closing quote of the field that begins here missing?")) {
      consume(1);
      if (!input_.refill() || input_.rest().front() != '"') {
        count_lines(std::string_view(row_).substr(begin));
        return;
      }
      row_ += '"';
      consume(1);
    }
    fail("{}:{}: a quoted field begins here, but its closing quote is missing", path_, opened);
  }

  // Appends what comes before the first such character to the row. False at the end of the file.
  bool read_until(const auto& is_end, std::uint64_t line, std::string_view advice) {
    while (input_.refill()) {
      const std::string_view rest = input_.rest();
      const auto size = static_cast<std::size_t>(std::find_if(rest.begin(), rest.end(), is_end) - rest.begin());
      if (row_.size() + size > largest_row_) {
        fail("{}:{}: the row is longer than {} bytes{}", path_, line, largest_row_, advice);
      }
      try {
        row_ += rest.substr(0, size);
        consume(size);
      } catch (const std::bad_alloc&) {
        fail("{}:{}: the row of over {} bytes does not fit in memory; the limit is {}{}", path_, line, row_.size(), largest_row_,
             advice);
      }
      if (size < rest.size()) {
        return true;
      }
    }
    return false;
  }

  // Lines end with \n, \r\n or \r inside quotes too.
  void count_lines(std::string_view quoted) {
    char before = 0;
    for (const char c : quoted) {
      line_ += c == '\r' || (c == '\n' && before != '\r') ? 1 : 0;
      before = c;
    }
  }

  // Reads the line's end, if it is here.
  bool read_line_end() {
    if (!input_.refill()) {
      return true;
    }
    const char c = input_.rest().front();
    if (c != '\n' && c != '\r') {
      return false;
    }
    consume(1);
    if (c == '\r' && input_.refill() && input_.rest().front() == '\n') {
      consume(1);
    }
    ++line_;
    return true;
  }

  std::string path_;
  InputBuffer input_;
  CsvDialect dialect_;
  std::size_t largest_row_;
  bool keeps_text_;
  bool has_literal_quotes_ = false;
  std::string text_;                    // of the current row, as in the file
  std::string row_;                     // the fields of the current row, joined
  std::vector<std::size_t> ends_;       // of the fields in row_
  std::uint64_t line_ = 1, first_ = 1;  // of the input, of the row
};

}  // namespace

std::unique_ptr<RecordReader> open_csv(const std::string& path, InputBuffer input, char separator, const TableOptions& options,
                                       std::size_t largest_row) {
  return open_table(path, std::make_unique<CsvReader>(path, std::move(input), separator, options, largest_row), options);
}

}  // namespace rhea
