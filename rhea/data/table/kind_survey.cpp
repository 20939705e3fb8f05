#include "rhea/data/table/kind_survey.h"

#include "rhea/core/did_you_mean.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/text.h"
#include "rhea/data/table/table_example.h"

#include <algorithm>
#include <sstream>

namespace rhea {
namespace {

constexpr std::int64_t kCellsForWords = 1000;
constexpr std::int64_t kCellsForAmounts = 100'000;

// "P4" beside "P1" and "room 12" beside "room 13" are no typos.
bool is_typo_of(const std::string& value, const std::string& label) {
  constexpr std::size_t kShortest = 4;
  constexpr std::size_t kLongest = 64;
  const auto digits = [](std::string text) {
    std::erase_if(text, [](unsigned char c) { return std::isdigit(c) == 0; });
    return text;
  };
  return label.size() >= kShortest && std::max(label.size(), value.size()) <= kLongest && digits(value) == digits(label) &&
         edit_distance(value, label) == 1;
}

// SQL, formulas and calls must be exact, however many words they have.
bool looks_like_code(std::string_view cell) {
  const std::size_t bracket = cell.find('(', 1);
  const bool has_call = bracket != std::string_view::npos && std::isalpha(static_cast<unsigned char>(cell[bracket - 1])) != 0;
  return has_call || cell.find_first_of("=_{|\\") != std::string_view::npos || cell.starts_with("SELECT ");
}

}  // namespace

bool is_missing_value(const std::string& cell) {
  constexpr auto kMissing = std::to_array<std::string_view>({"nan", "nat", "<na>", "null", "todo", "tbd", "?"});
  return std::ranges::count(kMissing, lower_case(cell)) > 0;
}

std::optional<std::string> intended_label(const std::string& value, const ValueCounts& counts) {
  constexpr std::int64_t kRowsPerTypo = 5;
  constexpr std::int64_t kMostTypos = 2;
  const std::int64_t own = counts.at(value);
  const std::string lower = lower_case(value);
  for (const auto& [label, count] : counts) {
    const bool is_commoner = count > own || (count == own && label > value);
    const bool is_rare = own <= kMostTypos && count >= kRowsPerTypo * own;
    if ((is_commoner && label.size() == value.size() && lower_case(label) == lower) ||
        (is_rare && is_typo_of(lower, lower_case(label)))) {
      return label;
    }
  }
  return std::nullopt;
}

bool KindSurvey::LabelLists::is_full() const {
  constexpr std::size_t kMostLabels = 500;
  return labels.size() > kMostLabels;
}

void KindSurvey::LabelLists::add(const std::string& cell) {
  const bool is_json = cell.starts_with('[') || cell.starts_with('{');
  if (is_full() || mark.empty() != is_json) {
    return;
  }
  const std::set<std::string> own = labels_of_cell(plain_label(cell), mark);
  for (const std::string& label : own) {
    ++labels[label];
    lengths[label].insert(own.size());
  }
  if (own.size() > 1) {
    ++several;
    const std::size_t at = cell.find(mark);
    const std::size_t begin = at > 0 && cell[at - 1] == ' ' ? at - 1 : at;
    const std::size_t end = at + (cell[at + 1] == ' ' ? 2 : 1);
    ++separators[mark.empty() ? "" : cell.substr(begin, end - begin)];
  }
}

void KindSurvey::add(const std::string& prompt, const std::string& cell) {
  if (++cells_ <= kCellsForWords) {
    add_words(lower_case(prompt), lower_case(cell));
    code_cells_ += looks_like_code(cell) ? 1 : 0;
  }
  for (LabelLists& lists : lists_) {
    lists.add(cell);
  }
  const std::optional<Amount> amount = parse_amount(cell);
  if (amount && cells_ <= kCellsForAmounts) {
    amounts_.push_back(cell);
    ++units_[amount->unit];
    if (const std::optional<char> mark = decimal_mark_of(cell)) {
      decimal_commas_ += *mark == ',' ? 1 : -1;
    }
  }
}

bool KindSurvey::is_amount() const {
  return std::ranges::any_of(units_,
                             [this](const auto& unit) { return 10 * unit.second >= 9 * std::min(cells_, kCellsForAmounts); });
}

// In a script without spaces, three characters count as a word.
void KindSurvey::add_words(const std::string& prompt, const std::string& cell) {
  std::istringstream text(cell);
  for (std::string word; text >> word;) {
    if (std::ranges::none_of(word, [](unsigned char c) { return std::isalpha(c) != 0 || c > 0x7F; })) {
      continue;
    }
    const std::int64_t count =
        std::max<std::int64_t>(1, std::ranges::count_if(word, [](unsigned char c) { return c >= 0xE0; }) / 3);
    words_ += count;
    new_words_ += prompt.find(trimmed(word, ".,;:!?\"'()")) == std::string::npos ? count : 0;
  }
}

const KindSurvey::LabelLists& KindSurvey::likeliest_lists() const {
  return *std::ranges::max_element(lists_, {},
                                   [](const LabelLists& lists) { return std::pair(lists.several, !lists.labels.empty()); });
}

ColumnRule KindSurvey::as_set(const std::optional<std::string>& separator) const {
  const auto* named = separator ? std::ranges::find(lists_, trimmed(*separator), &LabelLists::mark) : lists_.end();
  const LabelLists& lists = named != lists_.end() ? *named : likeliest_lists();
  const auto commonest = std::ranges::max_element(lists.separators, {}, &ValueCounts::value_type::second);
  ColumnRule rule{.kind = ColumnKind::kSet,
                  .separator = separator.value_or(lists.separators.empty() ? lists.mark : commonest->first)};
  std::ranges::transform(lists.labels, std::back_inserter(rule.labels), &ValueCounts::value_type::first);
  return rule;
}

bool KindSurvey::is_set() const {
  constexpr std::int64_t kCellsPerLabel = 3;
  constexpr std::int64_t kFewestLists = 3;
  const LabelLists& lists = likeliest_lists();
  const auto recurring = std::ranges::count_if(lists.lengths, [](const auto& entry) { return entry.second.size() > 1; });
  const std::int64_t labels = std::ssize(lists.labels);
  return !lists.is_full() && !is_amount() && lists.several >= kFewestLists && cells_ >= kCellsPerLabel * labels &&
         recurring > 1 && 2 * recurring >= labels;
}

std::optional<double> KindSurvey::median() const {
  std::vector<double> sorted;
  for (const std::string& cell : amounts_) {
    if (const std::optional<Amount> amount = parse_amount(cell, has_decimal_comma())) {
      sorted.push_back(amount->value);
    }
  }
  std::ranges::sort(sorted);
  return sorted.empty() ? std::nullopt : std::optional((sorted[(sorted.size() - 1) / 2] + sorted[sorted.size() / 2]) / 2);
}

bool KindSurvey::is_wordy() const {
  constexpr std::int64_t kSeveralWords = 3;
  constexpr std::int64_t kManyWords = 12;
  const std::int64_t cells = std::min(cells_, kCellsForWords);
  return 2 * code_cells_ < cells &&
         (words_ >= kManyWords * cells || (words_ >= kSeveralWords * cells && 3 * new_words_ > words_));
}

}  // namespace rhea
