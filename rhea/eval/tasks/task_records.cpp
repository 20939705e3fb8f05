#include "rhea/eval/tasks/task_records.h"

#include "rhea/chat/chat_template.h"
#include "rhea/core/log.h"
#include "rhea/core/text.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/readers/record_formats.h"
#include "rhea/data/readers/record_reader.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/sample_formats/template_variables.h"
#include "rhea/eval/tasks/gold_choices.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <map>

namespace rhea {
namespace {

ChatTemplate field_template(const char* key, const std::string& source) {
  return {key, source + "\n"};  // Jinja drops one final line break
}

// Returns X for the template "{{ X }}", and nothing for any other.
std::string only_expression(std::string_view source) {
  source = trimmed(source);
  if (!source.starts_with("{{") || source.find("}}") != source.size() - 2) {
    return {};
  }
  return std::string(trimmed(source.substr(2, source.size() - 4), " -"));
}

// All cells of a table are texts, also those that a template calculates with.
TemplateVariables with_integers(TemplateVariables variables) {
  for (auto& [name, value] : variables) {
    std::string_view text = value.is_string() ? trimmed(*value.string()) : "";
    text.remove_suffix(text.ends_with(".0") ? 2 : 0);
    if (const auto number = parse_number<std::int64_t>(text)) {
      value = *number;
    }
  }
  return variables;
}

std::string choice_text(const JsonView& choice) {
  if (choice.is_null()) {
    return {};
  }
  if (choice.is_object() && choice.has("text")) {
    return field_text(choice, "text");
  }
  return choice.is_string() ? std::string(choice.string()) : choice.to_json();
}

// Reads a list of texts or of {"label": ..., "text": ...}, or an object whose keys are the labels.
void read_choice_list(const JsonView& list, std::vector<std::string>& choices, std::vector<std::string>& labels) {
  if (list.is_object()) {
    for (const auto& [label, choice] : list.fields()) {
      labels.emplace_back(label);
      choices.push_back(choice_text(choice));
    }
    return;
  }
  for (const JsonView& choice : list.items()) {
    choices.push_back(choice_text(choice));
    if (choice.is_object() && choice.has("label")) {
      labels.push_back(field_text(choice, "label"));
    }
  }
}

class RecordTemplates {
 public:
  RecordTemplates(const DatasetConfig& dataset, const TaskConfig& task)
      : columns_(dataset.column_map),
        description_(field_template("task.description", task.description)),
        prompt_(task.text.empty() ? field_template("task.prompt", task.prompt) : field_template("task.text", task.text)),
        answer_(field_template("task.answer", task.answer)),
        prompt_names_(names_in_tags(task.prompt)),
        answer_names_(names_in_tags(task.answer)) {
    for (const std::string& choice : task.choices) {
      const bool is_list = task.choices.size() == 1;
      choices_.push_back(
          field_template("task.choices", is_list ? fmt::format("{{{{ ({}) | tojson }}}}", trimmed(choice, "{} ")) : choice));
    }
    if (const std::string expression = only_expression(task.answer); !expression.empty() && task.choices.empty()) {
      answer_json_ = field_template("task.answer", fmt::format("{{{{ ({}) | tojson }}}}", expression));
    }
  }

  // Returns why the record is skipped; empty if it is not.
  [[nodiscard]] std::string defect(const JsonView& row) const {
    for (const auto& [name, column] : columns_.entries()) {
      if (!find_field(row, column)) {
        (void)columns_.require(row, name);  // throws, with advice
      }
    }
    const std::string defect = cells_defect(row, "prompt", prompt_names_);
    return defect.empty() ? cells_defect(row, "answer", answer_names_) : defect;
  }

  [[nodiscard]] TaskRecord render(const JsonView& row, ChoiceSource& source) const {
    const TemplateVariables fields = template_variables(row, columns_);
    TaskRecord record{.description = description_.render_prompt(fields),
                      .prompt = prompt_.render_prompt(fields),
                      .answer = render_answer(fields),
                      .choices = render_choices(fields, source.labels)};
    keep_answer_list(fields, record);
    return record;
  }

 private:
  // A record has a defect if all the fields that a template names have one.
  [[nodiscard]] std::string cells_defect(const JsonView& row, std::string_view what, const std::set<std::string>& names) const {
    std::string defect;
    for (const std::string& name : names) {
      if (!find_field(row, columns_.column_of(name))) {
        continue;
      }
      defect = cell_defect(what, field_text(row, columns_.column_of(name)));
      if (defect.empty()) {
        break;
      }
    }
    return defect;
  }

  [[nodiscard]] std::string render_answer(const TemplateVariables& fields) const {
    try {
      return answer_.render_prompt(fields);
    } catch (const Error&) {
      return answer_.render_prompt(with_integers(fields));
    }
  }

  // Jinja prints a list as Python does.
  void keep_answer_list(const TemplateVariables& fields, TaskRecord& record) const {
    if (!answer_json_ || !trimmed(record.answer).starts_with('[')) {
      return;
    }
    const std::string key = "task.answer";
    std::string json = answer_json_->render_prompt(fields);
    JsonParser parser;
    const JsonView list = parser.parse(key, json);
    if (const std::vector<std::string> answers = text_list(list); !answers.empty()) {
      record.answer = record.answer.substr(0, record.answer.find('[')) + answers.front();
      record.answer_list = list.to_json();
    }
  }

  [[nodiscard]] std::vector<std::string> render_choices(const TemplateVariables& fields, std::vector<std::string>& labels) const {
    std::vector<std::string> choices(choices_.size());
    std::ranges::transform(choices_, choices.begin(), [&](const ChatTemplate& choice) { return choice.render_prompt(fields); });
    if (choices.size() == 1) {
      const std::string key = "task.choices";
      std::string json = std::move(choices.front());
      choices.clear();
      JsonParser parser;
      JsonParser cell_parser;
      const JsonView list = parser.parse(key, json);
      read_choice_list(list.is_string() ? cell_parser.parse(list) : list, choices, labels);  // a CSV cell holds it as text
    }
    return choices;
  }

  ColumnMap columns_;
  ChatTemplate description_, prompt_, answer_;
  std::optional<ChatTemplate> answer_json_;
  std::vector<ChatTemplate> choices_;
  std::set<std::string> prompt_names_, answer_names_;
};

void visit_task_rows(const DatasetConfig& dataset, const TaskConfig& task, const std::function<void(const JsonView&)>& visit) {
  const auto names = names_in_tags(task.text + task.prompt + task.answer + fmt::to_string(fmt::join(task.choices, "")));
  const ReadOptions rules = read_options(dataset);
  const TableOptions options{.other_names = {names.begin(), names.end()}};
  JsonParser parser;
  for (const SourceFile& file : find_sources({.paths = dataset.path, .split = dataset.split, .subset = dataset.subset})) {
    if (!is_records(file.kind)) {
      fail_usage("{}: the templates of [task] need records with fields, such as JSONL, CSV or Parquet", file.path.string());
    }
    const auto reader = open_records(file, "", rules, options);
    for (std::string json; reader->next(json);) {
      const std::string place = reader->place();
      json = reader->stored(json);
      visit(parser.parse(place, json));
    }
    for (const std::string& warning : reader->warnings()) {
      log_warning("{}", warning);
    }
  }
}

}  // namespace

std::vector<TaskRecord> read_task_records(const DatasetConfig& dataset, const TaskConfig& task) {
  const RecordTemplates templates(dataset, task);
  std::vector<TaskRecord> records;
  std::vector<ChoiceSource> sources;
  std::map<std::string, std::vector<std::string>> skipped;  // the places of each defect
  std::int64_t rows = 0;
  visit_task_rows(dataset, task, [&](const JsonView& row) {
    ++rows;
    if (const std::string defect = templates.defect(row); !defect.empty()) {
      skipped[defect].push_back(row.file());
      return;
    }
    try {
      records.push_back(templates.render(row, sources.emplace_back(ChoiceSource{.place = row.file()})));
    } catch (const Error& error) {
      fail("{}: {}; the record has {}", row.file(), error.what(), list_fields(row));
    }
  });
  for (const auto& [defect, places] : skipped) {
    log_warning("{} of {} examples: skipped, because {} (see {})", places.size(), rows, defect, places.front());
  }
  if (!task.choices.empty()) {
    const std::string expression = only_expression(task.answer);
    resolve_gold_choices(records, sources, expression.empty() ? "answer" : expression);
  }
  if (records.empty()) {
    fail_usage("{}: there are no records", fmt::join(dataset.path, ", "));
  }
  return records;
}

}  // namespace rhea
