// json_match needs the whole response to be JSON. Types and the order of arrays matter, and a code fence is valid only if the
// reference has one. tool_call_match needs the same calls with equal arguments in any order, and right_tool the same names. If
// the reference calls nothing, so must the response, whose text is not compared. Precision and recall count the fields of all
// examples.
#include "rhea/eval/scores/structured_scores.h"

#include "rhea/chat/thought_marks.h"
#include "rhea/chat/tool_calls.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/eval/matching/json_answer.h"
#include "rhea/eval/matching/reference.h"
#include "rhea/eval/scores/column_scores.h"
#include "rhea/eval/table_decoding.h"

#include <algorithm>
#include <map>
#include <ranges>

namespace rhea {
namespace {

struct CalledTool {
  std::string name;
  JsonAnswer arguments;
};

// Returns the calls in a canonical order, since parallel calls have none; nothing if one is malformed.
std::optional<std::vector<CalledTool>> called_tools(std::string_view response) {
  std::vector<CalledTool> tools;
  const std::optional<ToolCallResponse> parsed = read_tool_calls(response);
  if (!parsed) {
    return std::nullopt;
  }
  for (const ToolCall& call : parsed->calls) {
    std::optional<JsonAnswer> arguments = read_json_answer(call.arguments);
    if (!arguments) {
      return std::nullopt;
    }
    tools.push_back({.name = call.name, .arguments = std::move(*arguments)});
  }
  std::ranges::sort(tools, {}, [](const CalledTool& tool) { return std::tie(tool.name, tool.arguments.canonical); });
  return tools;
}

JsonFields arguments_of(std::span<const CalledTool> tools) {
  JsonFields fields;
  for (const CalledTool& tool : tools) {
    for (const auto& [name, value] : tool.arguments.fields) {
      fields.emplace(tool.name + "." + name, value);
    }
  }
  return fields;
}

// Pairs equal values first, and then the remaining values of each name.
std::vector<FieldOutcome> compare_fields(const JsonFields& expected, JsonFields predicted) {
  std::vector<FieldOutcome> fields;
  for (const auto& [name, value] : expected) {
    const bool is_right = !predicted.extract({name, value}).empty();
    fields.push_back({.name = name, .expected = value, .predicted = is_right ? value : ""});
  }
  for (FieldOutcome& field : fields) {
    const auto other = predicted.lower_bound({field.name, ""});
    if (field.predicted.empty() && other != predicted.end() && other->first == field.name) {
      field.predicted = predicted.extract(other).value().second;
    }
  }
  for (const auto& [name, value] : predicted) {
    fields.push_back({.name = name, .expected = "", .predicted = value});
  }
  return fields;
}

void score_tool_calls(AnswerStructure structure, Outcome& outcome) {
  const std::vector<CalledTool> expected = called_tools(outcome.reference).value_or(std::vector<CalledTool>());
  const std::optional<std::vector<CalledTool>> parsed =
      has_unfinished_reasoning(outcome.text) ? std::nullopt : called_tools(outcome.text);
  const std::vector<CalledTool> predicted = parsed.value_or(std::vector<CalledTool>());
  const auto arguments = [](const CalledTool& tool) { return tool.arguments.canonical; };
  const bool has_right_tools = parsed && std::ranges::equal(expected, predicted, {}, &CalledTool::name, &CalledTool::name);
  const bool has_right_calls = has_right_tools && std::ranges::equal(expected, predicted, {}, arguments, arguments);
  if (structure == AnswerStructure::kToolCalls) {
    outcome.scores["tool_call_match"] = has_right_calls ? 1 : 0;
  }
  if (structure == AnswerStructure::kToolCalls || !expected.empty()) {
    outcome.correct = has_right_calls;
  }
  outcome.scores["right_tool"] = has_right_tools ? 1 : 0;
  outcome.scores["valid_tool_call"] = parsed && (expected.empty() || !predicted.empty()) ? 1 : 0;
  outcome.fields = compare_fields(arguments_of(expected), arguments_of(predicted));
}

bool has_several_outputs(const Task& task) {
  return task.table != nullptr && task.table->table.outputs.size() > 1;
}

std::optional<JsonAnswer> json_of_task(const Task& task, std::string_view text) {
  return task.response_schema.empty() && !has_several_outputs(task) ? read_json_answer(text) : read_json_cells(text);
}

std::optional<JsonAnswer> json_reference(const Task& task, const std::string& reference) {
  const bool is_any_of = !task.has_literal_references && !listed_answers(reference).empty();
  return is_any_of ? std::nullopt : json_of_task(task, without_code_fence(reference));
}

// A reference that is not JSON, such as a refusal, keeps its exact match.
void score_json(const Task& task, Outcome& outcome) {
  const std::optional<JsonAnswer> expected = json_reference(task, outcome.reference);
  const bool allows_fence = without_code_fence(outcome.reference) != outcome.reference;
  const std::optional<JsonAnswer> predicted = json_of_task(task, allows_fence ? without_code_fence(outcome.text) : outcome.text);
  if (expected) {
    outcome.correct = predicted && predicted->canonical == expected->canonical;
  }
  outcome.scores["json_match"] = outcome.correct ? 1 : 0;
  outcome.scores["valid_json"] = predicted || outcome.correct ? 1 : 0;
  outcome.fields = compare_fields(expected.value_or(JsonAnswer()).fields, predicted.value_or(JsonAnswer()).fields);
}

// A single output of prose or of JSON is scored like any such response.
bool is_scored_by_kinds(const Task& task) {
  if (!has_responses(task) || task.table == nullptr || !(task.matching.extract + task.matching.extract_last).empty()) {
    return false;
  }
  const TableSpec& table = task.table->table;
  const ColumnKind kind = table.rule(table.outputs.front().name).kind;
  const bool is_ordinary =
      kind == ColumnKind::kProse || (table.outputs.front().type == CellType::kJson && kind != ColumnKind::kSet);
  return !table.rules.empty() && (table.outputs.size() > 1 || !is_ordinary);
}

void score_row(const Task& task, Outcome& outcome) {
  const TableSpec& table = task.table->table;
  Outcome row{.reference = comparable_row(table, outcome.reference), .text = comparable_row(table, outcome.text)};
  if (table.outputs.size() > 1) {
    score_json(task, row);
    outcome.scores.merge(row.scores);
    outcome.fields = std::move(row.fields);
  } else {
    row.correct = outcome.correct || is_same_cell(table.outputs.front(), row.text, row.reference);
  }
  outcome.correct = row.correct;
  outcome.scores.erase("number_match");
  outcome.scores[task.kind == TaskKind::kLabels ? "accuracy" : "exact_match"] = outcome.correct ? 1 : 0;
  if (task.kind == TaskKind::kLabels && outcome.correct) {
    outcome.answer = outcome.reference;
    outcome.scores["valid_label"] = 1;
  } else if (task.kind == TaskKind::kLabels && table.outputs.size() > 1 && outcome.scores["valid_label"] == 0) {
    // The columns have labels of their own, which a row may combine in a way that the file does not.
    outcome.scores["valid_label"] = outcome.scores.contains("valid_json") ? outcome.scores.at("valid_json") : 0;
    outcome.answer = outcome.scores["valid_label"] > 0 ? row.text : outcome.answer;
  }
  add_column_scores(table, outcome);
}

// A label that is JSON may have its keys in any order.
void find_labels_by_value(const Task& task, std::span<Outcome> outcomes) {
  std::map<std::string, std::string> labels;
  for (const auto& [label, tokens] : task.labels) {
    labels.emplace(json_of_task(task, label).value_or(JsonAnswer()).canonical, label);
  }
  for (Outcome& outcome : outcomes) {
    const std::optional<JsonAnswer> json = json_of_task(task, outcome.text);
    if (json && labels.contains(json->canonical) && outcome.scores["valid_label"] == 0) {
      outcome.answer = labels.at(json->canonical);
      outcome.scores["valid_label"] = 1;
    }
  }
}

}  // namespace

bool calls_a_tool(std::string_view response) {
  const auto tools = called_tools(response);
  return tools && !tools->empty();
}

AnswerStructure answer_structure(const Task& task, std::span<const std::string> references) {
  if (!has_responses(task) || !task.matching.extract.empty() || !task.matching.extract_last.empty()) {
    return AnswerStructure::kNone;
  }
  const auto is_json = [&task](const std::string& reference) { return json_reference(task, reference).has_value(); };
  const auto is_half = [references](std::int64_t count) { return count > 0 && 2 * count >= std::ssize(references); };
  const std::int64_t calls = std::ranges::count_if(references, calls_a_tool);
  if (is_half(calls)) {
    return AnswerStructure::kToolCalls;
  }
  if (is_half(std::ranges::count_if(references, is_json))) {
    return AnswerStructure::kJson;
  }
  return calls > 0 ? AnswerStructure::kSomeToolCalls : AnswerStructure::kNone;
}

void add_structured_scores(const Task& task, std::span<Outcome> outcomes) {
  if (task.kind == TaskKind::kLabels) {
    find_labels_by_value(task, outcomes);
  }
  if (is_scored_by_kinds(task)) {
    std::ranges::for_each(outcomes, [&task](Outcome& outcome) { score_row(task, outcome); });
    return;
  }
  std::vector<std::string> references(outcomes.size());
  std::ranges::transform(outcomes, references.begin(), &Outcome::reference);
  const AnswerStructure structure = answer_structure(task, references);
  if (structure == AnswerStructure::kNone) {
    return;
  }
  for (Outcome& outcome : outcomes) {
    outcome.scores.erase("number_match");
    if (structure == AnswerStructure::kJson) {
      score_json(task, outcome);
    } else {
      score_tool_calls(structure, outcome);
    }
    if (task.kind == TaskKind::kLabels && outcome.correct && (!outcome.fields.empty() || calls_a_tool(outcome.reference))) {
      outcome.answer = outcome.reference;  // it may be spelled in another way
      outcome.scores["accuracy"] = 1;
      outcome.scores["valid_label"] = 1;
    }
  }
}

void FieldCounts::add(const FieldOutcome& field) {
  expected += field.expected.empty() ? 0 : 1;
  predicted += field.predicted.empty() ? 0 : 1;
  correct += field.expected == field.predicted ? 1 : 0;
}

FieldCounts count_fields(const Outcome& outcome) {
  FieldCounts counts;
  for (const FieldOutcome& field : outcome.fields) {
    counts.add(field);
  }
  return counts;
}

std::vector<FieldCounts> counts_by_field(std::span<const Outcome> outcomes) {
  std::map<std::string, FieldCounts> by_name;
  for (const Outcome& outcome : outcomes) {
    for (const FieldOutcome& field : outcome.fields) {
      by_name.try_emplace(field.name, FieldCounts{.name = field.name}).first->second.add(field);
    }
  }
  std::vector<FieldCounts> fields;
  std::ranges::move(std::views::values(by_name), std::back_inserter(fields));
  const auto errors = [](const FieldCounts& field) { return field.expected + field.predicted - (2 * field.correct); };
  std::ranges::stable_sort(fields, std::greater<>(), errors);
  return fields;
}

}  // namespace rhea
