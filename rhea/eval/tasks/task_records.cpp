#include "rhea/eval/tasks/task_records.h"

#include "rhea/chat/chat_template.h"
#include "rhea/chat/messages.h"
#include "rhea/core/log.h"
#include "rhea/core/text.h"
#include "rhea/data/readers/record_reader.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

using RecordFields = std::vector<std::pair<std::string, jinja::Value>>;

ChatTemplate field_template(const char* key, const std::string& source) {
  return {key, source + "\n"};  // Jinja drops one final line break
}

std::vector<SourceFile> task_files(const DatasetConfig& dataset) {
  return find_sources({.paths = dataset.path, .split = dataset.split, .subset = dataset.subset});
}

std::int64_t gold_index(const TaskRecord& record) {
  const std::string_view answer = trimmed(record.answer);
  const auto named = std::ranges::find(record.choices, answer, [](const std::string& choice) { return trimmed(choice); });
  const std::int64_t index = parse_number<std::int64_t>(answer).value_or(named - record.choices.begin());
  if (index < 0 || index >= std::ssize(record.choices)) {
    fail("task.answer gives {:?}, which is neither one of the {} choices nor an index from 0", answer, record.choices.size());
  }
  return index;
}

class RecordTemplates {
 public:
  explicit RecordTemplates(const TaskConfig& task)
      : description_(field_template("task.description", task.description)),
        prompt_(task.text.empty() ? field_template("task.prompt", task.prompt) : field_template("task.text", task.text)),
        answer_(field_template("task.answer", task.answer)) {
    for (const std::string& choice : task.choices) {
      const bool is_list = task.choices.size() == 1;
      choices_.push_back(
          field_template("task.choices", is_list ? fmt::format("{{{{ ({}) | tojson }}}}", trimmed(choice, "{} ")) : choice));
    }
  }

  [[nodiscard]] TaskRecord render(const JsonView& row) const {
    RecordFields fields;
    for (const auto& [name, value] : row.fields()) {
      if (!value.is_null()) {
        fields.emplace_back(name, to_jinja(value));
      }
    }
    TaskRecord record{.description = description_.render_prompt(fields),
                      .prompt = prompt_.render_prompt(fields),
                      .answer = answer_.render_prompt(fields),
                      .choices = render_choices(fields)};
    if (!choices_.empty()) {
      record.gold = gold_index(record);
      record.answer = record.choices[record.gold];
    }
    return record;
  }

 private:
  [[nodiscard]] std::vector<std::string> render_choices(const RecordFields& fields) const {
    std::vector<std::string> choices(choices_.size());
    std::ranges::transform(choices_, choices.begin(), [&](const ChatTemplate& choice) { return choice.render_prompt(fields); });
    if (choices.size() == 1) {
      const std::string key = "task.choices";
      std::string json = std::move(choices.front());
      choices.clear();
      JsonParser parser;
      for (const JsonView& item : parser.parse(key, json).items()) {
        choices.push_back(item.is_string() ? std::string(item.string()) : item.to_json());
      }
    }
    if (std::ranges::any_of(choices, &std::string::empty)) {
      fail("task.choices: a choice is empty");
    }
    return choices;
  }

  ChatTemplate description_, prompt_, answer_;
  std::vector<ChatTemplate> choices_;
};

std::string first_present(const JsonView& row, std::initializer_list<const char*> names) {
  const auto* found = std::ranges::find_if(names, [&row](const char* name) { return row.has(name); });
  return found == names.end() ? "" : *found;
}

}  // namespace

std::vector<TaskRecord> read_task_records(const DatasetConfig& dataset, const TaskConfig& task) {
  const RecordTemplates templates(task);
  std::vector<TaskRecord> records;
  JsonParser parser;
  for (const SourceFile& file : task_files(dataset)) {
    if (!is_records(file.kind)) {
      fail_usage("{}: the templates of [task] need records with fields, such as JSONL, CSV or Parquet", file.path.string());
    }
    const auto reader = open_records(file);
    for (std::string json; reader->next(json);) {
      const std::string place = reader->place();
      const JsonView row = parser.parse(place, json);
      try {
        records.push_back(templates.render(row));
      } catch (const Error& error) {
        fail("{}: {}; the record has {}", place, error.what(), list_fields(row));
      }
    }
    for (const std::string& warning : reader->warnings()) {
      log_warning("{}", warning);
    }
  }
  if (records.empty()) {
    fail_usage("{}: there are no records", fmt::join(dataset.path, ", "));
  }
  return records;
}

TaskConfig with_detected_choices(const DatasetConfig& dataset, TaskConfig task) {
  if (!(task.prompt + task.text).empty() || dataset.format != "auto" || !dataset.column_map.empty()) {
    return task;
  }
  const SourceFile file = task_files(dataset).front();
  std::string json;
  const auto reader = is_records(file.kind) ? open_records(file) : nullptr;
  if (reader == nullptr || !reader->next(json)) {
    return task;
  }
  const std::string place = reader->place();
  JsonParser parser;
  const JsonView row = parser.parse(place, json);
  if (!row.is_object() || !row.has("choices") || !row["choices"].is_array()) {
    return task;
  }
  const std::string question = first_present(row, {"query", "question", "prompt"}),
                    answer = first_present(row, {"gold", "answer", "label"});
  if (question.empty() || answer.empty()) {
    fail_usage(
        "{}: this looks like multiple choice. Name its fields with task.prompt, task.choices and task.answer; the record has {}",
        place, list_fields(row));
  }
  task.prompt = fmt::format("{{% if not {0}.startswith('Question:') %}}Question: {{% endif %}}{{{{ {0} }}}}\nAnswer:", question);
  task.choices = {"choices"};
  // A string is a choice's text or letter; a number is an index.
  task.answer = fmt::format(
      "{{{{ choices.index({0}) if {0} is string and {0} in choices else "
      "('ABCDEFGHIJ' | list).index({0}) if {0} in ('ABCDEFGHIJ' | list) else {0} }}}}",
      answer);
  log_info("detected multiple choice (question: {:?}; answer: {:?}, as a choice's text, its letter or its index from 0)",
           question, answer);
  return task;
}

}  // namespace rhea
