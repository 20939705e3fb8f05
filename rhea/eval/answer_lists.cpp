#include "rhea/eval/answer_lists.h"

#include "rhea/core/text.h"
#include "rhea/train/builders/dataset.h"

#include <map>

namespace rhea {

Task with_answer_lists(Task task, const DatasetConfig& dataset) {
  if (!has_responses(task) || dataset.format == "prompt") {
    return task;  // prompts keep their references as JSON
  }
  std::multimap<std::string, AnswerList> by_answer;
  for (AnswerList& list : answer_lists_of(dataset)) {
    std::string first(trimmed(list.first_answer));
    by_answer.emplace(std::move(first), std::move(list));
  }
  task.has_literal_references = by_answer.empty();
  task.example = [by_answer = std::move(by_answer), chat = std::move(task.example)](std::int64_t i, std::int64_t context) {
    Example example = chat(i, context);
    std::size_t longest = 0;  // the template may add to the question
    std::int64_t record = 0;
    for (auto [entry, end] = by_answer.equal_range(example.reference); entry != end; ++entry) {
      const std::string_view question = trimmed(entry->second.question);
      const bool is_later_twin = longest > 0 && question.size() == longest && record < example.index;  // records may be skipped
      if ((question.size() > longest || is_later_twin) && example.question.find(question) != std::string::npos) {
        longest = question.size();
        record = entry->second.record;
        example.reference = entry->second.json;
      }
    }
    return example;
  };
  return task;
}

}  // namespace rhea
