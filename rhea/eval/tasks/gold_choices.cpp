// With the columns option1, option2, ..., an answer may also be a column's number. Empty choices are left out.
#include "rhea/eval/tasks/gold_choices.h"

#include "rhea/core/error.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/text.h"

#include <algorithm>
#include <array>

namespace rhea {
namespace {

// The choice that an answer means under each reading; -1: none.
struct Readings {
  std::int64_t text = -1;
  std::int64_t label = -1;
  std::int64_t index = -1;
};
using Reading = std::int64_t Readings::*;

bool is_blank_choice(const std::string& choice) {
  return trimmed(choice).empty();
}

// Spreadsheets and pandas write 2 as 2.0.
std::optional<std::int64_t> answer_number(std::string_view answer) {
  answer = trimmed(answer);
  return parse_number<std::int64_t>(answer.substr(0, answer.size() - (answer.ends_with(".0") ? 2 : 0)));
}

std::int64_t index_of_label(std::string_view answer, const std::vector<std::string>& labels) {
  const std::string label = lower_case(std::string(trimmed(answer, " \t\r\n().")));
  if (labels.empty()) {
    return label.size() == 1 && label.front() >= 'a' && label.front() <= 'z' ? label.front() - 'a' : -1;
  }
  return std::ranges::find(labels, label, [](const std::string& each) { return lower_case(each); }) - labels.begin();
}

Readings readings_of(const TaskRecord& record, const ChoiceSource& source) {
  const auto checked = [&](std::int64_t i) {
    return i >= 0 && i < std::ssize(record.choices) && !is_blank_choice(record.choices[i]) ? i : -1;
  };
  const auto text =
      std::ranges::find(record.choices, trimmed(record.answer), [](const std::string& choice) { return trimmed(choice); });
  return {.text = checked(text - record.choices.begin()),
          .label = checked(index_of_label(record.answer, source.labels)),
          .index = checked(answer_number(record.answer).value_or(-1))};
}

bool computes_index(std::string_view expression) {
  return expression.find(".index(") != std::string_view::npos || expression.ends_with("- 1") || expression.ends_with("-1") ||
         expression.ends_with("| int") || expression.ends_with("|int");
}

Reading commonest_reading(const std::vector<Readings>& all, std::string_view expression) {
  std::array<Reading, 3> order = {&Readings::text, &Readings::label, &Readings::index};
  if (computes_index(expression)) {
    std::ranges::reverse(order);
  }
  const auto misfits = [&](Reading reading) { return std::ranges::count(all, -1, reading); };
  return *std::ranges::min_element(order, {}, misfits);
}

// If the choices vary and yet have the text of each answer, as in arithmetic, that is no coincidence. If all records have the
// same choices, it tells nothing.
void require_one_reading(std::span<const TaskRecord> records, const std::vector<Readings>& all, std::string_view expression) {
  const auto has_other_choices = [&](const TaskRecord& record) {
    return !std::ranges::is_permutation(record.choices, records.front().choices);
  };
  if (expression.ends_with("| string") || expression.ends_with("|string") || std::ranges::any_of(records, has_other_choices)) {
    return;
  }
  const auto competes = [&](Reading reading) {
    return std::ranges::count(all, -1, reading) == 0 &&
           std::ranges::any_of(all, [&](const Readings& each) { return each.*reading != each.text; });
  };
  if (competes(&Readings::index)) {
    fail_usage(
        "the answers could be indices, or the texts of choices. For indices: task.answer='{{{{ {0} | int }}}}'. For texts: "
        "task.answer='{{{{ {0} | string }}}}'",
        expression);
  }
  if (competes(&Readings::label)) {
    fail_usage(
        "the answers could be letters, or the texts of choices. For letters: "
        "task.answer='{{{{ (\"ABCDEFGHIJKLMNOPQRSTUVWXYZ\" | list).index({0} | upper) }}}}'. For texts: "
        "task.answer='{{{{ {0} | string }}}}'",
        expression);
  }
}

std::string count_from_one_advice(std::span<const TaskRecord> records, std::string_view expression) {
  const auto counts_from_one = [](const TaskRecord& record) {
    const std::int64_t number = answer_number(record.answer).value_or(0);
    return number >= 1 && number <= std::ssize(record.choices);
  };
  if (!std::ranges::all_of(records, counts_from_one)) {
    return {};
  }
  return fmt::format(". If they count from 1: task.answer='{{{{ {} - 1 }}}}'", expression);
}

// An answer that does not fit the file's reading may still be a letter or a text. A number would be a guess.
std::int64_t gold_of(const Readings& readings, Reading reading, const TaskRecord& record) {
  if (readings.*reading >= 0) {
    return readings.*reading;
  }
  if (answer_number(record.answer)) {
    return reading == &Readings::label && (readings.text < 0 || readings.text == readings.index) ? readings.index : -1;
  }
  return readings.text >= 0 ? readings.text : readings.label;
}

void remove_blank_choices(TaskRecord& record, const std::string& place) {
  record.answer = record.choices[record.gold];
  record.gold -= std::count_if(record.choices.begin(), record.choices.begin() + record.gold, is_blank_choice);
  if (std::erase_if(record.choices, is_blank_choice) > 0 && record.choices.size() < 2) {
    fail("{}: task.choices: a choice is empty, and only one is left", place);
  }
}

}  // namespace

void resolve_gold_choices(std::span<TaskRecord> records, std::span<const ChoiceSource> sources, std::string_view expression) {
  std::vector<Readings> all(records.size());
  std::ranges::transform(records, sources, all.begin(), readings_of);
  const Reading reading = commonest_reading(all, expression);
  const std::string advice = count_from_one_advice(records, expression);
  if (reading == &Readings::text) {
    require_one_reading(records, all, expression);
  }
  for (std::size_t i = 0; i < records.size(); ++i) {
    TaskRecord& record = records[i];
    record.gold = gold_of(all[i], reading, record);
    if (record.gold < 0) {
      fail("{}: the answer {:?} is not an index from 0 or a letter of its {} choices, and not all answers are a choice's text{}",
           sources[i].place, record.answer, std::ssize(record.choices) - std::ranges::count_if(record.choices, is_blank_choice),
           advice);
    }
    remove_blank_choices(record, sources[i].place);
  }
  constexpr std::size_t kEnoughToMissNoChoice = 5;
  if (reading == &Readings::index && !computes_index(expression) && records.size() >= kEnoughToMissNoChoice &&
      std::ranges::count(all, 0, &Readings::index) == 0) {
    fail_usage("the first choice is never the answer. If the answers count from 0: task.answer='{{{{ {} | int }}}}'{}",
               expression, advice);
  }
}

}  // namespace rhea
