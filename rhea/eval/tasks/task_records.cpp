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

std::int64_t index_of_text(const TaskRecord& record) {
  const auto found =
      std::ranges::find(record.choices, trimmed(record.answer), [](const std::string& choice) { return trimmed(choice); });
  return found == record.choices.end() ? -1 : found - record.choices.begin();
}

// Returns -1 unless the answer is an index from 0, a choice's text or a capital letter.
std::int64_t gold_index(const TaskRecord& record) {
  const std::string_view answer = trimmed(record.answer);
  std::int64_t index = index_of_text(record);
  if (const auto number = parse_number<std::int64_t>(answer.substr(0, answer.size() - (answer.ends_with(".0") ? 2 : 0)))) {
    index = *number;
  } else if (index < 0 && answer.size() == 1) {
    index = answer.front() - 'A';
  }
  return index >= 0 && index < std::ssize(record.choices) ? index : -1;
}

// An answer of "2" may be an index or a choice's text. It is the text only if every answer in the dataset is one.
void resolve_answers(std::vector<TaskRecord>& records, const std::vector<std::string>& places, bool computes_index) {
  const bool are_texts =
      !computes_index && std::ranges::all_of(records, [](const TaskRecord& record) { return index_of_text(record) >= 0; });
  const auto is_valid = [](const TaskRecord& record) { return gold_index(record) >= 0; };
  const auto differs = [](const TaskRecord& record) { return gold_index(record) != index_of_text(record); };
  if (are_texts && std::ranges::all_of(records, is_valid) && std::ranges::any_of(records, differs)) {
    log_warning(
        "the answers could be indices, but are read as the texts of choices. For indices: task.answer='{{{{ choices[answer] "
        "}}}}'");
  }
  for (std::size_t i = 0; i < records.size(); ++i) {
    TaskRecord& record = records[i];
    record.gold = are_texts ? index_of_text(record) : gold_index(record);
    if (record.gold < 0) {
      fail(
          "{}: the answer {:?} is not an index from 0 or a letter of its {} choices, and not all answers are a choice's text. If "
          "they count from 1: task.answer='{{{{ answer - 1 }}}}'",
          places[i], record.answer, record.choices.size());
    }
    record.answer = record.choices[record.gold];
  }
  constexpr std::size_t kEnoughToTell = 10;
  if (!are_texts && records.size() >= kEnoughToTell && std::ranges::count(records, 0, &TaskRecord::gold) == 0) {
    log_warning("the first choice is never the answer. Indices must count from 0");
  }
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
    return {.description = description_.render_prompt(fields),
            .prompt = prompt_.render_prompt(fields),
            .answer = answer_.render_prompt(fields),
            .choices = render_choices(fields)};
  }

 private:
  [[nodiscard]] std::vector<std::string> render_choices(const RecordFields& fields) const {
    std::vector<std::string> choices(choices_.size());
    std::ranges::transform(choices_, choices.begin(), [&](const ChatTemplate& choice) { return choice.render_prompt(fields); });
    if (choices.size() == 1) {
      const std::string key = "task.choices";
      std::string json = std::move(choices.front());
      choices.clear();
      JsonParser parser, cell_parser;
      const JsonView list = parser.parse(key, json);
      for (const JsonView& item : (list.is_string() ? cell_parser.parse(list) : list).items()) {  // a CSV cell holds it as text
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

}  // namespace

std::vector<TaskRecord> read_task_records(const DatasetConfig& dataset, const TaskConfig& task) {
  const RecordTemplates templates(task);
  std::vector<TaskRecord> records;
  std::vector<std::string> places;
  JsonParser parser;
  for (const SourceFile& file : find_sources({.paths = dataset.path, .split = dataset.split, .subset = dataset.subset})) {
    if (!is_records(file.kind)) {
      fail_usage("{}: the templates of [task] need records with fields, such as JSONL, CSV or Parquet", file.path.string());
    }
    const auto reader = open_records(file);
    for (std::string json; reader->next(json);) {
      const std::string place = reader->place();
      const JsonView row = parser.parse(place, json);
      try {
        records.push_back(templates.render(row));
        places.push_back(place);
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
  if (!task.choices.empty()) {
    resolve_answers(records, places, /*computes_index=*/task.answer.find(".index(") != std::string::npos);
  }
  return records;
}

}  // namespace rhea
