#include "rhea/eval/tasks/detect_choices.h"

#include "rhea/core/json_view.h"
#include "rhea/core/log.h"
#include "rhea/data/readers/record_reader.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

// Takes a record's fields by their usual names, and knows which are left.
class FieldPicker {
 public:
  explicit FieldPicker(const JsonView& record) : left_(record.names()) {}

  std::string take(std::initializer_list<std::string_view> names) {
    const auto* found = std::ranges::find_if(names, [this](std::string_view name) { return std::erase(left_, name) > 0; });
    return found == names.end() ? "" : std::string(*found);
  }
  [[nodiscard]] const std::vector<std::string_view>& left() const { return left_; }

 private:
  std::vector<std::string_view> left_;
};

std::vector<std::string> choice_templates(const JsonView& record, FieldPicker& fields) {
  if (const std::string name = fields.take({"choices", "options"}); !name.empty()) {
    return {record[name].is_object() ? name + ".text" : name};
  }
  std::vector<std::string> columns;
  for (std::string letter = "A"; !fields.take({letter}).empty(); ++letter.front()) {
    columns.push_back(fmt::format("{{{{ {} }}}}", letter));
  }
  return columns.size() > 1 ? columns : std::vector<std::string>();
}

TaskConfig with_choices_of(const JsonView& record, TaskConfig task) {
  FieldPicker fields(record);
  task.choices = record.has("messages") ? std::vector<std::string>() : choice_templates(record, fields);
  if (task.choices.empty()) {
    return task;
  }
  const std::string question = fields.take({"query", "question", "Question", "prompt"}),
                    passage = fields.take({"context", "passage"});
  const std::string answer = fields.take({"gold", "answerKey", "answer", "Answer", "label"});
  if (question.empty() || answer.empty()) {
    fail_usage(
        "{}: this looks like multiple choice, but has no field {}. Name the fields with task.prompt, task.choices and "
        "task.answer; the record has {}",
        record.file(), question.empty() ? "question" : "answer", list_fields(record));
  }
  task.prompt = passage.empty() ? "" : fmt::format("{{% if {0} %}}{{{{ {0} ~ '\\n' }}}}{{% endif %}}", passage);
  task.prompt += fmt::format("{{% if not {0}.startswith('Question:') %}}Question: {{% endif %}}{{{{ {0} }}}}\nAnswer:", question);
  const bool has_labels = task.choices.front() == "choices.text" && record["choices"].has("label");
  task.answer = fmt::format(fmt::runtime(has_labels ? "{{{{ choices.label.index({}) }}}}" : "{{{{ {} }}}}"), answer);
  log_info("detected multiple choice (question: {:?}, answer: {:?})", question, answer);
  fields.take({"id"});
  if (!fields.left().empty()) {
    log_warning("the prompts leave out the fields {}. To use them, set task.prompt, task.choices and task.answer",
                fmt::join(fields.left(), ", "));
  }
  return task;
}

}  // namespace

TaskConfig with_detected_choices(const DatasetConfig& dataset, TaskConfig task) {
  if (!(task.prompt + task.text).empty() || dataset.format != "auto" || !dataset.column_map.empty()) {
    return task;
  }
  const SourceFile file = find_sources({.paths = dataset.path, .split = dataset.split, .subset = dataset.subset}).front();
  const auto reader = is_records(file.kind) ? open_records(file) : nullptr;
  std::string json;
  if (reader == nullptr || !reader->next(json)) {
    return task;
  }
  const std::string place = reader->place();
  JsonParser parser;
  const JsonView record = parser.parse(place, json);
  return record.is_object() ? with_choices_of(record, std::move(task)) : task;
}

}  // namespace rhea
