#include "rhea/eval/table_lines.h"

#include "rhea/core/json_string.h"
#include "rhea/core/text.h"
#include "rhea/data/table/response_lines.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/tasks/document_task.h"

#include <algorithm>

namespace rhea {
namespace {

std::vector<LabelPattern> choices_of_array(const ColumnRule& rule) {
  LabelPattern spaced{.most = rule.labels.size(), .open = "[", .separator = ", ", .close = "]"};
  for (const std::string& label : rule.labels) {
    spaced.labels.insert(json_string(label));
  }
  LabelPattern compact = spaced;
  compact.separator = ",";
  return {spaced, compact, LabelPattern{.labels = {"[]"}}};
}

// The labels of a set need no escapes, but a line break between them does.
std::vector<LabelPattern> choices_of_set(const ColumnRule& rule) {
  LabelPattern plain{.most = std::max<std::size_t>(rule.labels.size(), 2), .separator = rule.separator};
  plain.labels.insert(rule.labels.begin(), rule.labels.end());
  const std::string escaped(trimmed(json_string(rule.separator), "\""));
  if (escaped == rule.separator) {
    return {plain};
  }
  return {plain, LabelPattern{.labels = plain.labels, .most = plain.most, .open = "\"", .separator = escaped, .close = "\""}};
}

std::vector<LabelPattern> choices_of_column(const OutputColumn& column, const ColumnRule& rule) {
  if (!rule.labels.empty()) {
    return rule.separator.empty() ? choices_of_array(rule) : choices_of_set(rule);
  }
  LabelPattern one;
  for (const std::string& value : column.type == CellType::kBoolean ? std::vector<std::string>{"false", "true"} : column.values) {
    one.labels.insert(line_value(value));
  }
  return one.labels.empty() ? std::vector<LabelPattern>() : std::vector{one};
}

// A text of several lines is never guessed to be a label, but its JSON may be.
void guess_labels_from_json(Task& task, const TableSpec& table, const Corpora& corpora, const Tokenizer& tokenizer) {
  ScoringConfig generation;
  generation.kind = "generation";
  const Task all =
      document_task(corpora, DataLoaderOptions(), tokenizer, generation, task.end_tokens, {.responses = ScoredResponses::kLast});
  const auto reference = [&](std::int64_t i) { return json_of_lines(table, all.example(i, kUnlimitedContext).reference); };
  task.labels.clear();
  for (const auto& [label, first] : find_labels(ScoringConfig(), all.size, reference)) {
    task.labels.try_emplace(label);
  }
  task.kind = task.labels.empty() ? TaskKind::kGeneration : TaskKind::kLabels;
}

}  // namespace

LinesShape lines_shape_of(const TableSpec& table) {
  LinesShape shape;
  for (const OutputColumn& column : table.outputs) {
    shape.fields.push_back({.name = column.name,
                            .key = line_key(column.name),
                            .is_required = !column.may_be_empty,
                            .choices = choices_of_column(column, table.rule(column.name))});
  }
  return shape;
}

void score_lines_as_json(Task& task, const ScoringConfig& scoring, const DatasetConfig& dataset, const Corpora& corpora,
                         const Tokenizer& tokenizer) {
  const std::shared_ptr<const TableSpec> table = table_of_lines(dataset);
  if (table == nullptr) {
    return;
  }
  own_copy(task.origin, {.dataset = dataset, .corpora = corpora}).lines = table;
  task.example = [in_lines = std::move(task.example), table](std::int64_t i, std::int64_t context) {
    Example example = in_lines(i, context);
    example.reference = json_of_lines(*table, example.reference);
    for (std::string& choice : example.choices) {
      choice = json_of_lines(*table, choice);
    }
    return example;
  };
  for (const auto& [label, tokens] : std::exchange(task.labels, {})) {
    task.labels.emplace(json_of_lines(*table, label), tokens);
  }
  if (has_responses(task) && scoring.kind == "auto" && !scoring.constrain && !corpora.empty()) {
    guess_labels_from_json(task, *table, corpora, tokenizer);
  }
}

std::shared_ptr<const TableSpec> table_of_lines(const Task& task) {
  return task.origin != nullptr ? task.origin->lines : nullptr;
}

std::string scored_response(const Task& task, const std::string& response, bool is_cut_off) {
  const std::shared_ptr<const TableSpec> table = table_of_lines(task);
  return table == nullptr || is_cut_off ? response : json_of_lines(*table, response);
}

}  // namespace rhea
