#include "rhea/data/readers/tables/csv_dialect.h"

#include "rhea/core/text.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/tables/table_reader.h"

#include <algorithm>

namespace rhea {
namespace {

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

}  // namespace

CsvDialect detect_csv_dialect(std::string_view beginning, char expected) {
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
  return best_sample(samples).dialect();
}

}  // namespace rhea
