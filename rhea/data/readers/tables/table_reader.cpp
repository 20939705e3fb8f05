#include "rhea/data/readers/tables/table_reader.h"

#include "rhea/core/json_string.h"
#include "rhea/core/text.h"
#include "rhea/data/readers/field_advice.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/split_records.h"
#include "rhea/data/readers/tables/csv_text.h"

#include <algorithm>
#include <deque>
#include <set>

namespace rhea {
namespace {

using LeadingRows = std::deque<TableRow>;

bool is_filled(const std::string& cell) {
  return !trimmed(cell).empty();
}

std::ptrdiff_t filled_cells(const TableRow& row) {
  return std::ranges::count_if(row.cells, is_filled);
}

// A title is narrower than the table, and has a single cell or a blank row below it.
bool is_title(const LeadingRows::const_iterator& row, const LeadingRows::const_iterator& widest) {
  const bool lacks_index_name = filled_cells(*row) + 1 == filled_cells(*widest) && !row->cells.empty() &&
                                !is_filled(row->cells[0]) && is_filled(widest->cells[0]);
  if (lacks_index_name || has_known_field_name(row->cells)) {
    return false;
  }
  return filled_cells(*row) <= 1 || std::ranges::find(row, widest, 0, filled_cells) != widest;
}

// The first row must not be blank.
std::ptrdiff_t find_header(const LeadingRows& rows) {
  const auto widest = std::ranges::max_element(rows, {}, filled_cells);
  auto header = rows.begin();
  while (header != widest && is_title(header, widest)) {
    ++header;
  }
  // Metadata such as "Exported,2024-05-01" is as wide as a table of two columns.
  const auto named =
      std::ranges::find_if(rows, [](const TableRow& row) { return filled_cells(row) > 1 && is_chat_header(row.cells); });
  const bool is_certain = filled_cells(*header) > 1 && has_known_field_name(header->cells);
  return (named == rows.end() || is_certain ? header : named) - rows.begin();
}

// The name of a column outside the groups is often merged over both rows.
bool groups_columns(const TableRow& titles, const TableRow& below) {
  if (filled_cells(titles) >= filled_cells(below) || !has_known_field_name(below.cells)) {
    return false;
  }
  const auto differs = [](const std::string& a, const std::string& b) { return !is_filled(a) || a != b; };
  const auto [title, name] = std::ranges::mismatch(titles.cells, below.cells, differs);
  if (title != titles.cells.end() && name != below.cells.end()) {
    return true;
  }
  return filled_cells(titles) + 1 < filled_cells(below) && !has_known_field_name(titles.cells);
}

// Returns the row with the most named columns. Inside the table, a cell that spells a single name is data.
std::ptrdiff_t find_named_header(const LeadingRows& rows, std::span<const std::string> names, std::ptrdiff_t guess) {
  std::ptrdiff_t header = guess;
  std::ptrdiff_t most = count_named_columns(rows[guess].cells, names);
  for (std::ptrdiff_t i = 0; i < std::ssize(rows) && most < std::ssize(names); ++i) {
    const std::ptrdiff_t count = count_named_columns(rows[i].cells, names);
    const bool begins_table =
        i <= guess + 1 || filled_cells(rows[i - 1]) == 0 || filled_cells(rows[i]) > filled_cells(rows[guess]);
    if (count > most && (count > 1 || begins_table)) {
      header = i;
      most = count;
    }
  }
  return header;
}

// The file's own columns get the prefix rhea_ where the table has such names too.
bool is_header_of_mistakes(const std::vector<std::string>& names) {
  const auto has = [&names](const std::string& own) {
    return std::ranges::count(names, own) + std::ranges::count(names, "rhea_" + own) > 0;
  };
  const auto is_prediction = [](const std::string& name) { return name.starts_with("predicted_"); };
  return has("file") && has("row") && has("confidence") && std::ranges::any_of(names, is_prediction) && !has("prediction_note");
}

class TableReader : public RecordReader {
 public:
  TableReader(const std::string& path, std::unique_ptr<TableRows> rows, const TableOptions& options)
      : rows_(std::move(rows)), on_row_(options.on_row) {
    while (leading_.size() < kHeaderSearchRows && rows_->next(row_)) {
      if (!leading_.empty() || filled_cells(row_) > 0) {
        leading_.push_back(row_);
      } else {
        report(RowRole::kTitle);
      }
    }
    if (leading_.empty()) {
      fail("{}: the file is empty; expected the names of the columns on the first line", path);
    }
    std::ptrdiff_t above = find_header(leading_);
    if (rows_->is_worksheet() && above + 1 < std::ssize(leading_) && groups_columns(leading_[above], leading_[above + 1])) {
      ++above;
    }
    above = find_named_header(leading_, options.names, above);
    choose_columns(leading_[above], options);
    for (std::ptrdiff_t i = 0; i <= above; ++i) {
      next_row();
      report(i < above ? RowRole::kTitle : RowRole::kHeader);
    }
    adopt_header(options.names);
    unguards_cells_ = is_header_of_mistakes(header_) || std::ranges::count(header_, "prediction_note") > 0;
    if (above > 0) {
      warnings_.push_back(fmt::format("{}: this row is the header; the title rows above it are skipped", row_.place));
    }
  }

  bool next(std::string& json) override {
    while (next_row()) {
      if (row_.is_total) {
        skip_total();
        continue;
      }
      check_formulas();
      if (is_blank() || (names_.size() > 1 && row_.cells == header_)) {
        report(RowRole::kSkipped);
        continue;
      }
      if (!rows_->is_worksheet()) {
        check_width();
      }
      report(RowRole::kRecord);
      write_record(json);
      return true;
    }
    return false;
  }

  std::string place() const override { return row_.place; }

  std::vector<std::string> warnings() const override {
    std::vector<std::string> all = rows_->warnings();
    all.insert(all.end(), warnings_.begin(), warnings_.end());
    if (totals_ > 0) {
      all.push_back(fmt::format("{}: rows of totals are skipped ({})", first_total_, totals_));
    }
    return all;
  }

 private:
  void report(RowRole role) const {
    if (on_row_) {
      on_row_(row_, role);
    }
  }

  bool next_row() {
    if (!leading_.empty()) {
      row_ = std::move(leading_.front());
      leading_.pop_front();
    } else if (!rows_->next(row_)) {
      return false;
    }
    remove_hidden_columns();
    return true;
  }

  // The split and the note of a prediction say how to read a row, and are never trained on.
  void choose_columns(const TableRow& header, const TableOptions& options) {
    std::vector<std::string> named = options.names;
    named.insert(named.end(), options.other_names.begin(), options.other_names.end());
    named.emplace_back(kSplitColumn);
    for (std::size_t i = 0; i < header.cells.size(); ++i) {
      const std::string& name = header.cells[i];
      const bool is_named = count_named_columns(std::span(&name, 1), named) > 0;
      is_left_out_.push_back(rows_->hides_column(i) && !is_named && canonical_field_name(name) != "prediction_note");
      if (is_left_out_[i] && is_filled(name)) {
        warnings_.push_back(
            fmt::format("{}: the hidden column {:?} is skipped. To use it, name it as in dataset.inputs", header.place, name));
      }
      const bool is_usual = has_known_field_name(std::span(&name, 1)) || is_one_of_fields(name, kInputNames) ||
                            is_one_of_fields(name, kSystemNames);
      if (!is_left_out_[i] && (is_named || (is_usual && options.names.empty()))) {
        used_columns_[i] = name;
      }
    }
  }

  void check_formulas() const {
    for (const std::size_t column : row_.uncomputed) {
      if (used_columns_.contains(column)) {
        fail_usage("{}: the column {:?} has a formula without a stored result. Open and save the file in a spreadsheet program",
                   row_.place, used_columns_.at(column));
      }
    }
  }

  void skip_total() {
    if (totals_++ == 0) {
      first_total_ = row_.place;
    }
    report(RowRole::kTitle);
  }

  void remove_hidden_columns() {
    while (is_left_out_.size() < row_.cells.size()) {
      is_left_out_.push_back(rows_->hides_column(is_left_out_.size()));
    }
    if (std::ranges::count(is_left_out_, true) == 0) {
      return;
    }
    std::vector<std::string> cells = std::exchange(row_.cells, {});
    const auto numbers = std::exchange(row_.numbers, {});
    for (std::size_t i = 0; i < cells.size(); ++i) {
      if (!is_left_out_[i] && numbers.contains(i)) {
        row_.numbers[row_.cells.size()] = numbers.at(i);
      }
      std::vector<std::string>& kept = is_left_out_[i] ? row_.hidden_cells : row_.cells;
      kept.push_back(std::move(cells[i]));
    }
  }

  // Trackers export a list as several columns of one name, which matters only if it is read.
  void adopt_header(std::span<const std::string> used) {
    header_ = row_.cells;
    names_ = header_;
    std::map<std::string, int> seen;
    for (std::string& name : names_) {
      if (!is_filled(name) || ++seen[name] == 1) {
        continue;
      }
      const std::span<const std::string> own(&name, 1);
      if (used.empty() ? !has_known_field_name(header_) || has_known_field_name(own) : count_named_columns(own, used) > 0) {
        fail("{}: two columns are called {:?}", row_.place, name);
      }
      name = fmt::format("{} ({})", name, seen[name]);
    }
  }

  // White space in a complete row is data: text corpora have such records.
  bool is_blank() const {
    if (row_.cells.size() != names_.size()) {
      return filled_cells(row_) == 0;
    }
    return names_.size() > 1 && std::ranges::all_of(row_.cells, &std::string::empty);
  }

  void check_width() const {
    const std::size_t common = std::min(row_.cells.size(), names_.size());
    if (std::ranges::any_of(std::span(names_).subspan(common), is_filled)) {
      fail("{}: the row has {} fields, but the header has {}", row_.place, row_.cells.size(), names_.size());
    }
    if (std::ranges::any_of(std::span(row_.cells).subspan(common), is_filled)) {
      const std::string late = fmt::format(". If this is the header, it must be among the first {} rows", kHeaderSearchRows);
      fail("{}: the row has more than the {} columns of the header. Put fields that contain the separator in double quotes{}",
           row_.place, names_.size(), names_.size() == 1 ? separator_advice(names_.front()) + late : "");
    }
  }

  void write_record(std::string& json) {
    row_.cells.resize(std::max(row_.cells.size(), names_.size()));
    json.clear();
    for (std::size_t i = 0; i < row_.cells.size(); ++i) {
      const bool is_named = i < names_.size() && is_filled(names_[i]);
      if (is_named || is_filled(row_.cells[i])) {
        json += json.empty() ? '{' : ',';
        append_json_string(is_named ? names_[i] : fmt::format("column {}", i + 1), json);
        json += ':';
        append_json_string(unguards_cells_ ? with_formula(row_.cells[i]) : row_.cells[i], json);
      }
    }
    json += '}';
  }

  std::unique_ptr<TableRows> rows_;
  std::function<void(const TableRow&, RowRole)> on_row_;
  LeadingRows leading_;  // read ahead to find the header
  TableRow row_;
  std::vector<std::string> header_, names_, warnings_;
  std::vector<bool> is_left_out_;                    // by column
  std::map<std::size_t, std::string> used_columns_;  // counting the hidden ones
  std::int64_t totals_ = 0;
  std::string first_total_;
  bool unguards_cells_ = false;
};

}  // namespace

std::ptrdiff_t count_named_columns(std::span<const std::string> cells, std::span<const std::string> names) {
  if (names.empty()) {
    return 0;
  }
  std::set<std::string> present;
  std::ranges::transform(cells, std::inserter(present, present.end()), canonical_field_name);
  return std::ranges::count_if(names, [&](const std::string& name) { return present.contains(canonical_field_name(name)); });
}

std::unique_ptr<RecordReader> open_table(const std::string& path, std::unique_ptr<TableRows> rows, const TableOptions& options) {
  return std::make_unique<TableReader>(path, std::move(rows), options);
}

}  // namespace rhea
