#include "rhea/data/table/label_checks.h"

#include "rhea/chat/thought_marks.h"
#include "rhea/core/log.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/text.h"
#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/data/table/kind_survey.h"
#include "rhea/data/table/predicted_sheet.h"
#include "rhea/data/table/table_example.h"
#include "rhea/tokenizers/text/unicode.h"

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

constexpr std::size_t kRarePrompts = 12;

bool ends_unopened_reasoning(std::string_view cell) {
  const auto opens = [cell](const ThoughtMarks& marks) { return cell.starts_with(trimmed(marks.open)); };
  return reasoning_length(cell) > 0 && !harmony::is_response(cell) && std::ranges::none_of(kThoughtMarks, opens);
}

struct SeenLabels {
  ValueCounts counts;
  std::map<std::string, std::string> first_places;
  std::map<std::string, std::set<std::uint64_t>> prompts;  // up to one more than is rare
  std::int64_t cells = 0;
  std::int64_t empty_cells = 0;
  std::int64_t last_empty_cells = 0;                  // since the last filled one
  std::pair<std::string, std::string> first_missing;  // its place and the cell
  std::string first_end_of_reasoning;                 // the place of a cell with such a mark
  std::string first_unopened_reasoning;               // likewise, if the cell does not begin with the opening mark

  [[nodiscard]] bool is_full() const { return counts.size() >= 2000; }
  [[nodiscard]] bool are_labels() const { return !is_full() && cells >= 5 * std::ssize(counts); }

  void add(const std::string& label, const std::string& place, std::uint64_t prompt) {
    if (first_end_of_reasoning.empty() && reasoning_length(label) > 0) {
      first_end_of_reasoning = place;
    }
    if (first_unopened_reasoning.empty() && ends_unopened_reasoning(label)) {
      first_unopened_reasoning = place;
    }
    ++cells;
    last_empty_cells = 0;
    if (first_missing.first.empty() && is_missing_value(label)) {
      first_missing = {place, label};
    }
    if (!is_full() && label.size() < 200) {
      ++counts[label];
      first_places.try_emplace(label, place);
      if (prompts[label].size() <= kRarePrompts) {
        prompts[label].insert(prompt);
      }
    }
  }
};

std::map<std::string, SeenLabels> see_labels(const TableRecords& rows, const TableSpec& table) {
  std::map<std::string, SeenLabels> columns;
  const std::vector<LabelSpellings> spellings(table.outputs.begin(), table.outputs.end());
  const std::vector<std::string> outputs = table.output_names();
  rows.visit([&](const JsonView& record) {
    const std::uint64_t prompt = hash_exchange(table_prompt(table.inputs, table_cells(record, table.inputs)), "").prompt;
    const std::vector<std::string> cells = labelled_cells(record, labelled_columns(record, outputs));
    if (std::ranges::all_of(cells, &std::string::empty)) {
      return true;
    }
    for (std::size_t i = 0; i < cells.size(); ++i) {
      const OutputColumn& column = table.outputs[i];
      const ColumnRule& rule = table.rule(column.name);
      const std::string cell = spellings[i].label_of(cells[i]);
      if (cell.empty()) {
        ++columns[column.name].empty_cells;
        ++columns[column.name].last_empty_cells;
        continue;
      }
      for (const std::string& label : rule.kind == ColumnKind::kSet ? labels_of_cell(cell, rule.separator) : std::set{cell}) {
        columns[column.name].add(label, record.file(), prompt);
      }
    }
    return true;
  });
  return columns;
}

bool holds_labels(const TableSpec& table, const std::string& name, const SeenLabels& seen) {
  const ColumnKind kind = table.rule(name).kind;
  const bool has_long_tail = kind == ColumnKind::kExact && !table.find_output(name)->is_slot && seen.are_labels();
  const bool has_classes = kind == ColumnKind::kAmount && !table.find_output(name)->values.empty();
  return kind == ColumnKind::kLabel || kind == ColumnKind::kSet || has_classes || has_long_tail;
}

// As 0 and 0.0, or full-width letters. They look equal, but a model learns both.
std::optional<std::string> equal_plainer_label(const std::string& value, const ValueCounts& counts) {
  const std::string plain = to_normal_form(NormalForm::kNfkc, value.ends_with(".0") ? value.substr(0, value.size() - 2) : value);
  return plain != value && counts.contains(plain) ? std::optional(plain) : std::nullopt;
}

void warn_of_spellings(const std::string& column, const SeenLabels& seen) {
  constexpr int kMostWarnings = 5;
  int warnings = 0;
  for (const auto& [label, count] : seen.counts) {
    const std::optional<std::string> equal = equal_plainer_label(label, seen.counts);
    if (const auto intended = equal ? equal : intended_label(label, seen.counts); intended && ++warnings <= kMostWarnings) {
      warn_about("data", "{}: the column {:?} has {:?} in {} of its rows and {:?} in {}. If they are one label, correct the data",
                 seen.first_places.at(label), column, label, count, *intended, seen.counts.at(*intended));
    }
  }
}

void warn_of_opened_set(const std::string& column, const SeenLabels& seen) {
  const auto lone = std::ranges::find(seen.counts, 1, &ValueCounts::value_type::second);
  if (lone != seen.counts.end()) {
    warn_about("data",
               "{0}: the column {1:?} has {2:?} only here, so the model may write new values too. To limit it to the labels, "
               "correct the cell or add dataset.output_kinds={1}=label",
               seen.first_places.at(lone->first), column, lone->first);
  } else {
    log_info(
        "the column {0:?} has few rows for each of its {1} values, so the model may write new ones. To limit it to these, add "
        "dataset.output_kinds={0}=label",
        column, seen.counts.size());
  }
}

// The cell of a single output is the whole response, which may begin with reasoning.
void reject_reasoning_marks(const TableSpec& table, const std::string& column, const SeenLabels& seen) {
  if (table.outputs.size() > 1 && !seen.first_end_of_reasoning.empty()) {
    fail_usage(
        "{}: the column {:?} has a mark that ends reasoning, such as </think>. All of the row before it would count as "
        "reasoning, so remove the mark",
        seen.first_end_of_reasoning, column);
  }
  if (!seen.first_unopened_reasoning.empty()) {
    fail_usage(
        "{}: the column {:?} has a mark that ends reasoning, such as </think>, but none that begins it. If the text before it "
        "is reasoning, begin the cell with <think>. If it is part of the answer, remove the mark",
        seen.first_unopened_reasoning, column);
  }
}

}  // namespace

void check_dirty_cells(const TableRecords& rows, const TableSpec& table) {
  for (const auto& [name, seen] : see_labels(rows, table)) {
    if (const auto& [place, cell] = seen.first_missing; !place.empty() && !table.rule(name).is_declared) {
      fail_usage(
          "{0}: the column {1:?} has {2:?}. If the value is missing, empty the cell. If it is an answer, add "
          "dataset.output_kinds={1}={3}",
          place, name, cell, name_of(table.rule(name).kind));
    }
    if (holds_labels(table, name, seen) && table.find_output(name)->type != CellType::kBoolean) {
      warn_of_spellings(name, seen);
    }
    if (holds_labels(table, name, seen) && table.rule(name).kind == ColumnKind::kExact && !table.rules.empty()) {
      warn_of_opened_set(name, seen);
    }
    reject_reasoning_marks(table, name, seen);
  }
}

void reject_unfinished_columns(const TableRecords& rows, const TableSpec& table) {
  constexpr std::int64_t kFewestRows = 20;
  for (const auto& [name, seen] : see_labels(rows, table)) {
    if (seen.last_empty_cells >= kFewestRows && seen.last_empty_cells == seen.empty_cells && seen.cells > 0 &&
        !table.find_output(name)->is_slot) {
      fail_usage(
          "the column {:?} is empty in its last {} rows and no others. If they are not labelled yet, remove them, or leave the "
          "column out of dataset.outputs. If nothing is their right answer, add dataset.empty_rows=answer",
          name, seen.empty_cells);
    }
  }
}

void reject_unlabelled_rows(const TableRecords& rows, const TableSpec& table) {
  constexpr std::int64_t kFewestRows = 10;
  constexpr double kChance = 1e-4;
  const std::vector<std::string> outputs = table.output_names();
  std::int64_t all = 0;
  std::int64_t empty = 0;
  std::pair<std::int64_t, std::string> block;  // its length and first place
  auto longest = block;
  rows.visit([&](const JsonView& record) {
    ++all;
    if (std::ranges::all_of(table_cells(record, outputs), &std::string::empty)) {
      ++empty;
      block = {block.first + 1, block.first == 0 ? record.file() : block.second};
      longest = block.first > longest.first ? block : longest;
    } else {
      block = {};
    }
    return true;
  });
  const double rate_elsewhere = static_cast<double>(empty - longest.first + 1) / static_cast<double>(all - longest.first + 2);
  const bool has_block =
      longest.first >= kFewestRows && static_cast<double>(all) * std::pow(rate_elsewhere, longest.first) < kChance;
  if (has_block || (empty >= kFewestRows && 4 * empty > 3 * all)) {
    fail_usage(
        "{}: {} of {} rows have no output, {} of them in a row from here on. If they are not labelled yet, add "
        "dataset.empty_rows=skip. If nothing is their right answer, add dataset.empty_rows=answer",
        longest.second, empty, all, longest.first);
  }
}

std::vector<std::vector<std::uint64_t>> find_rare_labels(const TableRecords& rows, const TableSpec& table) {
  std::vector<std::vector<std::uint64_t>> labels;
  for (const auto& [name, seen] : see_labels(rows, table)) {
    for (const auto& [label, prompts] : seen.prompts) {
      if (prompts.size() <= kRarePrompts && holds_labels(table, name, seen)) {
        labels.emplace_back(prompts.begin(), prompts.end());
      }
    }
  }
  return labels;
}

}  // namespace rhea
