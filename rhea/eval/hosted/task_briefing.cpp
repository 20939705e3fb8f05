#include "rhea/eval/hosted/task_briefing.h"

#include "rhea/chat/normalize/message_fields.h"
#include "rhea/data/table/derive_schema.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/data/table/table_example.h"
#include "rhea/eval/matching/json_answer.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/table_decoding.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

struct TaskBriefing {
  std::string instruction = {};
  std::string json_schema = {};
  std::vector<std::string> labels = {};
};

std::optional<TableSpec> briefed_table(const Task& task) {
  if (task.table != nullptr) {
    return task.table->table;
  }
  const DatasetConfig& dataset = task.origin->dataset;
  return is_table(dataset) ? std::optional(table_spec_of(dataset)) : std::nullopt;
}

TaskBriefing briefing_of_labels(const Task& task, std::set<std::string> labels) {
  if (task.kind == TaskKind::kLabels && task.has_literal_references) {
    for (const auto& [label, tokens] : task.labels) {
      labels.insert(label);
    }
  }
  if (labels.empty()) {
    return {};
  }
  return {.instruction = fmt::format("Reply with exactly one of these lines, and nothing else:\n{}", fmt::join(labels, "\n")),
          .labels = {labels.begin(), labels.end()}};
}

TaskBriefing briefing_of_column(const Task& task, const TableSpec& table) {
  const OutputColumn& column = table.outputs.front();
  const ColumnRule& rule = table.rule(column.name);
  TaskBriefing briefing;
  if (rule.labels.empty()) {
    const auto values = column.type == CellType::kBoolean ? std::vector<std::string>{"false", "true"} : column.values;
    briefing = briefing_of_labels(task, {values.begin(), values.end()});
  } else if (rule.separator.empty()) {
    briefing.json_schema = table_spec_response_schema(table);
  } else {
    briefing.instruction = fmt::format("Reply only with those of these labels that apply, joined by {:?}:\n{}", rule.separator,
                                       fmt::join(rule.labels, "\n"));
  }
  if (briefing.instruction.empty()) {
    briefing.instruction =
        table.copied.empty() ? "Reply with that value alone." : "Reply with that value alone, copied from the message.";
  }
  briefing.instruction.insert(0, fmt::format("Give the {:?} for the user's message. ", column.name));
  return briefing;
}

TaskBriefing briefing_of_task(const Task& task) {
  const std::optional<TableSpec> table = briefed_table(task);
  if (!table) {
    return briefing_of_labels(task, {});
  }
  if (table->outputs.size() == 1) {
    return briefing_of_column(task, *table);
  }
  std::string instruction = "Fill in the fields for the user's message, and leave out those that it has no value for.";
  if (!table->copied.empty()) {
    instruction += fmt::format(" Copy {:?} from the message.", fmt::join(table->copied, ", "));
  }
  return {.instruction = instruction, .json_schema = table_spec_response_schema(*table)};
}

bool names_all_labels(const AskedChat& chat, const std::vector<std::string>& labels) {
  const bool has_system = !chat.messages.empty() && string_field(chat.messages.front(), "role") == "system";
  const std::string system = has_system ? content_text(chat.messages.front()) : "";
  const auto is_named = [&](const std::string& label) { return find_quotation(system, label) != std::string::npos; };
  return !labels.empty() && std::ranges::all_of(labels, is_named);
}

}  // namespace

std::string schema_of_table_rows(const Task& task) {
  const std::optional<TableSpec> table = briefed_table(task);
  return table && table->outputs.size() > 1 ? table_spec_response_schema(*table) : "";
}

void add_task_briefing(const Task& task, std::span<AskedChat> chats) {
  if (task.origin->corpora.empty() || !(task.matching.extract + task.matching.extract_last).empty()) {
    return;
  }
  TaskBriefing briefing = briefing_of_task(task);
  if (std::ranges::any_of(briefing.labels, [](const std::string& label) { return read_json_answer(label).has_value(); })) {
    briefing.labels.clear();  // equal JSON has many spellings
  }
  for (AskedChat& chat : chats) {
    if (chat.json_schema.empty() && !chat.tools.truth()) {
      chat.instruction = names_all_labels(chat, briefing.labels) ? "" : briefing.instruction;
      chat.json_schema = briefing.json_schema;
      chat.labels = briefing.labels;
    }
  }
}

void respell_table_rows(const Task& task, std::span<ChatReply> replies) {
  const std::optional<TableSpec> table = briefed_table(task);
  if (!table || table->outputs.size() < 2) {
    return;
  }
  for (ChatReply& reply : replies) {
    if (const auto cells = cells_of_response(*table, reply.response); cells && reply.problem.empty()) {
      reply.response = table_response(*table, /*prompt=*/"", *cells);
    }
  }
}

}  // namespace rhea
