#include "rhea/eval/tasks/detect_choices.h"

#include "rhea/core/failure.h"
#include "rhea/core/json_view.h"
#include "rhea/core/log.h"
#include "rhea/core/log_filter.h"
#include "rhea/core/text.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/sample_formats/chat_record.h"
#include "rhea/data/sample_formats/column_map.h"
#include "rhea/data/sample_formats/detect_format.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/hub/bodies/members.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>

namespace rhea {
namespace {

constexpr int kMostChoiceColumns = 26;
constexpr auto kQuestionNames =
    std::to_array<std::string_view>({"query", "question", "prompt", "instruction", "problem", "input"});
constexpr auto kPassageNames = std::to_array<std::string_view>({"context", "passage"});
constexpr auto kSolutionNames = std::to_array<std::string_view>({"explanation", "rationale", "solution", "reasoning"});
constexpr auto kChoicesNames = std::to_array<std::string_view>({"choices", "options"});
constexpr auto kGoldNames = std::to_array<std::string_view>(
    {"gold", "answerKey", "answer_key", "answer", "label", "correct_answer", "correct", "answer_idx", "answer_index", "target"});

// Takes a record's fields by their usual names, and knows which are left.
class FieldPicker {
 public:
  FieldPicker(const JsonView& record, const ColumnMap& columns) : record_(&record), columns_(&columns), left_(record.names()) {}

  // Returns the variable that templates have for the first of the fields; empty if there is none. A mapped one comes first.
  std::string take(std::span<const std::string_view> names) {
    for (const std::string_view name : names) {
      if (columns_->column_of(name) != name) {
        std::erase(left_, root_field(*record_, columns_->column_of(name)));
        return std::string(name);
      }
    }
    for (const std::string_view name : names) {
      if (const auto field = match_field(*record_, name); field && std::erase(left_, *field) > 0) {
        const auto is_plain = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_'; };
        return std::ranges::all_of(*field, is_plain) ? std::string(*field) : canonical_field_name(*field);
      }
    }
    return {};
  }
  std::string take(std::string_view name) { return take(std::array{name}); }

  [[nodiscard]] std::optional<JsonView> value(std::string_view variable) const { return columns_->find(*record_, variable); }
  [[nodiscard]] const std::vector<std::string_view>& left() const { return left_; }

 private:
  const JsonView* record_;
  const ColumnMap* columns_;
  std::vector<std::string_view> left_;
};

// Returns the variables of the columns A, B, ..., option_a, ..., or choice1, ...; none unless there are two.
std::vector<std::string> take_choice_columns(FieldPicker& fields) {
  constexpr auto kSeries = std::to_array<std::string_view>(
      {"A", "option_A", "optionA", "choice_A", "choiceA", "answer_A", "opA", "option_1", "option1", "choice_1", "choice1"});
  for (const std::string_view first : kSeries) {
    const std::string_view prefix = first.substr(0, first.size() - 1);
    FieldPicker rest = fields;
    std::vector<std::string> columns;
    for (int i = 0; i < kMostChoiceColumns; ++i) {
      const std::string suffix = first.ends_with('1') ? std::to_string(i + 1) : std::string(1, static_cast<char>('A' + i));
      std::string column = rest.take(std::string(prefix) + suffix);
      if (column.empty()) {
        break;
      }
      columns.push_back(std::move(column));
    }
    if (columns.size() > 1) {
      fields = std::move(rest);
      return columns;
    }
  }
  return {};
}

// The variables that hold the parts of a question.
struct ChoiceLayout {
  std::string list = {};  // an expression; or there are columns
  std::vector<std::string> columns = {};
  std::string question = {};
  std::string passage = {};
  std::string answer = {};
  bool has_labels = false;                 // beside the texts of the list, as in ARC
  std::string possible_passage = {};       // an unread field
  bool answers_are_column_numbers = true;  // 2 for option2, in all records so far
  bool answers_are_texts = true;
};

// The "options" of a logged call are settings, such as {"temperature": 0.7}. Choices are texts, or have labels such as A.
bool holds_settings(const JsonView& field) {
  JsonParser parser;
  const std::optional<JsonView> object = as_structure(field, parser);
  if (!object || !object->is_object()) {
    return false;
  }
  const auto members = object->fields();
  const auto is_choice = [](const auto& member) {
    return member.first.size() == 1 || member.second.is_string() || member.second.is_null();
  };
  return members.size() < 2 || !std::ranges::all_of(members, is_choice);
}

// Columns a and b may as well be the operands of a sum, so only capitals decide alone.
bool has_choices(const ChoiceLayout& layout, const FieldPicker& fields) {
  if (layout.columns.empty() || layout.columns.front() == "A") {
    return !layout.list.empty() || !layout.columns.empty();
  }
  const auto answer = fields.value(layout.answer);
  if (layout.question.empty() || !answer) {
    return false;
  }
  const bool is_number = !answer->is_string() || parse_number<double>(trimmed(answer->string())).has_value();
  return layout.columns.front() != "a" || layout.columns.size() > 3 || !is_number;
}

std::optional<ChoiceLayout> find_choice_layout(const JsonView& record, const ColumnMap& columns, bool is_known) {
  if (!record.is_object() || record.has("messages")) {
    return std::nullopt;
  }
  FieldPicker fields(record, columns);
  ChoiceLayout layout{
      .question = fields.take(kQuestionNames), .passage = fields.take(kPassageNames), .answer = fields.take(kGoldNames)};
  layout.list = fields.take(kChoicesNames);
  if (layout.list.empty()) {
    layout.columns = take_choice_columns(fields);
  } else if (const auto list = fields.value(layout.list); list && list->is_object() && list->has("text")) {
    layout.has_labels = list->has("label");
    layout.list += ".text";
  } else if (!is_known && canonical_field_name(layout.list) == "options" && (!list || holds_settings(*list))) {
    layout.list.clear();
  }
  if (!is_known && !has_choices(layout, fields)) {
    return std::nullopt;
  }
  const std::size_t question_bytes = field_text(record, columns.column_of(layout.question)).size();
  for (const std::string_view name : fields.left()) {
    const std::string text = record[name].is_string() ? field_text(record, name) : "";
    if (text.size() > question_bytes && text.find(' ') != std::string::npos && !is_one_of_fields(name, kSolutionNames)) {
      layout.possible_passage = name;
    }
  }
  return layout;
}

void note_answer(const JsonView& record, const ColumnMap& columns, ChoiceLayout& layout) {
  const auto cell = [&](const std::string& name) { return std::string(trimmed(field_text(record, columns.column_of(name)))); };
  const std::string answer = cell(layout.answer);
  if (answer.empty()) {
    return;
  }
  const double number = parse_number<double>(answer).value_or(0);
  const bool is_column = number >= 1 && number <= static_cast<double>(layout.columns.size());
  const bool is_text = std::ranges::any_of(layout.columns, [&](const std::string& column) { return cell(column) == answer; });
  layout.answers_are_column_numbers = layout.answers_are_column_numbers && is_column;
  layout.answers_are_texts = layout.answers_are_texts && is_text;
}

bool answers_name_numbered_columns(const ChoiceLayout& layout) {
  const bool is_numbered = !layout.columns.empty() && layout.columns.front().ends_with('1');
  return is_numbered && layout.answers_are_column_numbers && !layout.answers_are_texts;
}

// The first record decides. A later one may have more columns of choices.
std::optional<ChoiceLayout> detect_choice_layout(const DatasetConfig& dataset, const TaskConfig& task) {
  const ColumnMap columns(dataset.column_map);
  const auto files =
      find_sources({.paths = dataset.path, .split = dataset.split, .subset = dataset.subset}, /*names_stray_files=*/false);
  if (!is_records(files.front().kind)) {
    return std::nullopt;
  }
  std::optional<ChoiceLayout> layout;
  visit_stored_records(files, [&](const JsonView& record) {
    const auto own = find_choice_layout(record, columns, layout || !task.choices.empty());
    if (own && !layout) {
      const bool lacks_question = own->question.empty() && task.prompt.empty();
      if (lacks_question || (own->answer.empty() && task.answer.empty())) {
        const std::string missing = lacks_question ? "question" : "answer";
        fail_usage(
            "{0}: this looks like multiple choice, but has no field {1}. Name it with {3}, or use "
            "task.prompt, task.choices and task.answer; the record has {2}",
            record.file(), missing, list_fields(record), columns.setting_with({{missing, "COLUMN"}}));
      }
      layout = own;
    } else if (own && own->columns.size() > layout->columns.size()) {
      layout->columns = own->columns;
    }
    if (own) {
      note_answer(record, columns, *layout);
    }
    return layout && !layout->columns.empty();
  });
  return layout;
}

std::string question_template(const ChoiceLayout& layout) {
  const std::string passage =
      layout.passage.empty() ? "" : fmt::format("{{% if {0} %}}{{{{ {0} ~ '\\n' }}}}{{% endif %}}", layout.passage);
  return passage + fmt::format("{{% if not ({0} ~ '').startswith('Question:') %}}Question: {{% endif %}}{{{{ {0} }}}}\nAnswer:",
                               layout.question);
}

std::vector<std::string> choice_templates(const ChoiceLayout& layout) {
  if (!layout.list.empty()) {
    return {layout.list};
  }
  std::vector<std::string> templates(layout.columns.size());
  std::ranges::transform(layout.columns, templates.begin(),
                         [](const std::string& column) { return fmt::format("{{{{ {} | default('') }}}}", column); });
  return templates;
}

void complete_task(const ChoiceLayout& layout, TaskConfig& task) {
  log_info("detected multiple choice (question: {:?}, answer: {:?})", layout.question, layout.answer);
  if (task.prompt.empty() && layout.passage.empty() && !layout.possible_passage.empty()) {
    fail_usage("the field {:?} may be what the questions are about. If so, add context={} to dataset.column_map. If not, add {}",
               layout.possible_passage, layout.possible_passage,
               shell_setting("task.prompt", fmt::format("Question: {{{{ {} }}}} Answer:", layout.question)));
  }
  if (task.prompt.empty()) {
    task.prompt = question_template(layout);
  }
  if (task.choices.empty()) {
    task.choices = choice_templates(layout);
  }
  if (task.answer.empty() && layout.has_labels) {
    task.answer = fmt::format("{{{{ {}.label.index({}) }}}}", layout.list.substr(0, layout.list.find('.')), layout.answer);
  } else if (task.answer.empty() && answers_name_numbered_columns(layout)) {
    log_info("the answers count from 1, as the columns of the choices do");
    task.answer = fmt::format("{{{{ {} - 1 }}}}", layout.answer);
  } else if (task.answer.empty()) {
    task.answer = fmt::format("{{{{ {} }}}}", layout.answer);
  }
}

// A map that names a field of chats asks for them.
bool maps_a_chat(const DatasetConfig& dataset) {
  constexpr auto kChatOnly = std::to_array<std::string_view>(
      {"messages", "conversations", "response", "output", "completion", "input", "system", "history", "tools"});
  const ColumnMap columns(dataset.column_map);
  return std::ranges::any_of(kChatOnly, [&](std::string_view name) { return columns.column_of(name) != name; });
}

}  // namespace

std::vector<std::string> choice_fields(const JsonView& record) {
  const ChoiceLayout layout =
      find_choice_layout(record, ColumnMap(std::vector<std::string>()), /*is_known=*/false).value_or(ChoiceLayout());
  const auto list = layout.list.empty() ? std::nullopt : find_field(record, layout.list);
  const bool has_list = list && (!layout.answer.empty() || !text_list(*list).empty());  // a logged call has "options" too
  return has_list ? std::vector{layout.list} : layout.columns;
}

std::string quiz_layout(const DatasetConfig& dataset, const std::vector<std::string>& column_map) {
  const LogFilter said_when_read(LogFilter::Drops::kAll);
  std::string layout;
  failure_of([&] {  // whoever reads the data reports it
    const ChatRecordReader reader(column_map);
    visit_stored_records(dataset_files(dataset, dataset.path), [&](const JsonView& record) {
      if (const auto schema = reader.find_schema(record); schema && !choice_fields(record).empty()) {
        const auto answer = record.find(schema->response);
        layout = fmt::format("prompt={} input={} response={} choices={} is_text={}", schema->prompt, schema->input,
                             schema->response, fmt::join(choice_fields(record), ","), answer && answer->is_string());
      }
      return false;
    });
  });
  return layout;
}

TaskConfig with_detected_choices(const DatasetConfig& dataset, TaskConfig task) {
  if (!task.text.empty() || (!task.prompt.empty() && !task.answer.empty())) {
    return task;
  }
  if (dataset.format == "auto" && dataset.inputs.empty() && !maps_a_chat(dataset)) {
    if (const auto layout = detect_choice_layout(dataset, task)) {
      complete_task(*layout, task);
      return task;
    }
  }
  if (!task.prompt.empty() || !task.answer.empty() || !task.choices.empty()) {
    fail_usage("a task needs both task.prompt and task.answer, as in task.prompt='Q: {{{{ q }}}} A:' task.answer='{{{{ a }}}}'");
  }
  return task;
}

}  // namespace rhea
