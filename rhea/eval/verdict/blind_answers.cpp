#include "rhea/eval/verdict/blind_answers.h"

#include "rhea/chat/tool_calls.h"
#include "rhea/config/table_schema.h"
#include "rhea/data/table/table_example.h"
#include "rhea/eval/matching/reference.h"
#include "rhea/eval/scores/column_scores.h"
#include "rhea/eval/scores/distinct_inputs.h"
#include "rhea/eval/scores/ratio_metric.h"
#include "rhea/eval/table_decoding.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <set>

namespace rhea {
namespace {

using FieldValues = std::vector<std::string>;
using AnswerFields = std::map<std::string, FieldValues>;

AnswerFields expected_fields(const Outcome& outcome) {
  AnswerFields fields;
  for (const FieldOutcome& field : outcome.fields) {
    if (!field.expected.empty()) {
      fields[field.name].push_back(field.expected);
    }
  }
  return fields;
}

template <class Key>
std::pair<Key, std::int64_t> commonest_of(const std::map<Key, std::int64_t>& counts) {
  return *std::ranges::max_element(counts, {}, [](const auto& entry) { return entry.second; });
}

// Returns the answer that earns most if it is always given: a whole one for a match, and else each field's commonest value.
AnswerFields commonest_fields(std::span<const Outcome> outcomes, bool is_whole) {
  std::map<AnswerFields, std::int64_t> answers;
  std::map<std::string, std::map<FieldValues, std::int64_t>> values;
  for (const Outcome& outcome : outcomes) {
    const AnswerFields fields = expected_fields(outcome);
    answers[fields] += fields.empty() ? 0 : 1;
    for (const auto& [name, value] : fields) {
      ++values[name][value];
    }
  }
  AnswerFields each;
  for (const auto& [name, counts] : values) {
    each[name] = commonest_of(counts).first;
  }
  return is_whole ? commonest_of(answers).first : each;
}

// An argument is named after its tool, and a constant answer calls only one.
void keep_commonest_tool(std::span<const Outcome> outcomes, AnswerFields& arguments) {
  const auto tool_of = [](const std::string& argument) { return argument.substr(0, argument.find('.')); };
  std::map<std::string, std::int64_t> counts = {{"", 0}};
  for (const Outcome& outcome : outcomes) {
    for (const auto& [name, values] : expected_fields(outcome)) {
      counts[tool_of(name)] += arguments.at(name) == values ? 1 : 0;
    }
  }
  std::erase_if(arguments, [&, tool = commonest_of(counts).first](const auto& each) { return tool_of(each.first) != tool; });
}

// Returns the cells of a table_prompt() by their columns, and the whole prompt under the empty name.
std::map<std::string, std::string> input_cells(const std::string& prompt) {
  std::map<std::string, std::string> cells = {{"", prompt}};
  for (const auto part : std::views::split(prompt, '\n')) {
    const std::string line(part.begin(), part.end());
    if (const std::size_t colon = line.find(": "); colon != std::string::npos) {
      cells.emplace(line.substr(0, colon), line.substr(colon + 2));
    }
  }
  return cells;
}

bool is_copy_of_cell(const FieldValues& values, const std::string& cell) {
  return values.size() == 1 && (values.front() == cell || values.front() == cell_json(CellType::kText, cell));
}

// Returns for each output that mostly repeats an input the name of that input.
std::map<std::string, std::string> copied_inputs(std::span<const Outcome> outcomes) {
  std::map<std::string, std::map<std::string, std::int64_t>> copies;
  for (const Outcome& outcome : outcomes) {
    const auto cells = input_cells(outcome.question);
    for (const auto& [output, values] : expected_fields(outcome)) {
      for (const auto& [input, cell] : cells) {
        copies[output][input] += is_copy_of_cell(values, cell) ? 1 : 0;
      }
    }
  }
  std::map<std::string, std::string> sources;
  for (const auto& [output, counts] : copies) {
    if (const auto [input, count] = commonest_of(counts); 3 * count >= std::ssize(outcomes)) {
      sources[output] = input;
    }
  }
  return sources;
}

// Scores the answer that copies these inputs, and is otherwise always the commonest.
Metric blind_fields_metric(const Scoreboard& board, std::span<const Outcome> outcomes, const Metric& own,
                           const std::map<std::string, std::string>& sources) {
  AnswerFields constant = commonest_fields(outcomes, own.is_binary && own.name != "argument_recall");
  if (own.name == "argument_recall") {
    keep_commonest_tool(outcomes, constant);
  }
  const PerOutcome all = [](const Outcome& outcome) {
    return static_cast<double>(std::ranges::count_if(outcome.fields, [](const auto& field) { return !field.expected.empty(); }));
  };
  const PerOutcome right = [&](const Outcome& outcome) {
    auto cells = input_cells(sources.empty() ? "" : outcome.question);
    double count = 0;
    for (const auto& [name, values] : expected_fields(outcome)) {
      const bool is_right = sources.contains(name) ? is_copy_of_cell(values, cells[sources.at(name)])
                                                   : constant.contains(name) && constant.at(name) == values;
      count += is_right ? static_cast<double>(values.size()) : 0;
    }
    return count;
  };
  const auto is_match = [&](const Outcome& outcome) {
    const AnswerFields fields = expected_fields(outcome);
    const auto is_spare = [&](const auto& field) { return !sources.contains(field.first) && !fields.contains(field.first); };
    return !fields.empty() && right(outcome) == all(outcome) && std::ranges::none_of(constant, is_spare);
  };
  Metric metric = own.is_binary ? share_metric(own.name, outcomes, is_match) : ratio_or_zero(own.name, outcomes, right, all);
  metric.is_fraction = true;
  count_by_input({&metric, 1}, board.inputs);
  return metric;
}

// Scores a column of prose or amounts as a copy of the input that earns most.
std::optional<Metric> copied_column_metric(const Scoreboard& board, std::span<const Outcome> outcomes, const Metric& own) {
  const TableSpec& table = board.table->table;
  std::vector<std::string> inputs = table.inputs;
  inputs.emplace_back();
  std::vector<Outcome> copies(outcomes.begin(), outcomes.end());
  std::optional<Metric> best;
  for (const std::string& input : inputs) {
    for (Outcome& copy : copies) {
      copy.text = table_response(table, "", std::vector(table.outputs.size(), input_cells(copy.question)[input]));
      add_column_scores(table, copy);
    }
    std::optional<Metric> metric = board.metric_of(copies, own.name);
    if (metric && (!best || (metric->value > best->value) == own.higher_is_better())) {
      best = std::move(metric);
    }
  }
  return best;
}

}  // namespace

Metric commonest_fields_metric(const Scoreboard& board, std::span<const Outcome> outcomes, const Metric& own) {
  return blind_fields_metric(board, outcomes, own, /*sources=*/{});
}

Metric commonest_tools_metric(const Scoreboard& board, std::span<const Outcome> outcomes, const Metric& own) {
  const auto tools_of = [](const Outcome& outcome) {
    std::multiset<std::string> names;
    if (const std::optional<ToolCallResponse> parsed = read_tool_calls(outcome.reference)) {
      for (const ToolCall& call : parsed->calls) {
        names.insert(call.name);
      }
    }
    return names;
  };
  std::map<std::multiset<std::string>, std::int64_t> counts;
  for (const Outcome& outcome : outcomes) {
    ++counts[tools_of(outcome)];
  }
  const std::multiset<std::string> commonest = commonest_of(counts).first;
  Metric metric = share_metric(own.name, outcomes, [&](const Outcome& outcome) { return tools_of(outcome) == commonest; });
  count_by_input({&metric, 1}, board.inputs);
  return metric;
}

// Worked solutions differ, though their numbers may not. A common one is among any few of them.
Metric commonest_number_metric(const Scoreboard& board, std::span<const Outcome> outcomes, const Metric& own) {
  constexpr std::size_t kCandidates = 20;
  std::optional<Metric> best;
  for (std::size_t i = 0; i < outcomes.size(); i += 1 + (outcomes.size() / kCandidates)) {
    Metric metric = share_metric(
        own.name, outcomes, [&](const Outcome& outcome) { return matches_number(outcomes[i].reference, outcome.reference); });
    if (!best || metric.value > best->value) {
      best = std::move(metric);
    }
  }
  count_by_input({&*best, 1}, board.inputs);
  return *best;
}

std::optional<Metric> copied_cells_metric(const Scoreboard& board, std::span<const Outcome> outcomes, const Metric& own) {
  if (is_column_score(own.name)) {
    // A single output has the plain echo, unless it is an amount.
    const bool lacks_echo = board.table != nullptr && (board.table->table.outputs.size() > 1 || !own.is_fraction);
    return lacks_echo ? copied_column_metric(board, outcomes, own) : std::nullopt;
  }
  const std::map<std::string, std::string> sources = copied_inputs(outcomes);
  // To sort several parts of a chat's prompt into fields, or to pass one to a tool, is a task.
  const bool is_echo = board.table != nullptr || (sources.size() == 1 && own.name != "argument_recall");
  if (sources.empty() || !is_echo) {
    return std::nullopt;
  }
  Metric metric = blind_fields_metric(board, outcomes, own, sources);
  return board.table == nullptr && metric.value == 1 ? std::nullopt : std::optional(std::move(metric));
}

}  // namespace rhea
