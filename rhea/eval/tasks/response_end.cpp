#include "rhea/eval/tasks/response_end.h"

#include "rhea/core/text.h"

#include <algorithm>
#include <utility>

namespace rhea {
namespace {

std::string without_end_text(std::string_view response, std::string_view end) {
  response.remove_suffix(response.ends_with(end) ? end.size() : 0);
  return std::string(trimmed(response));
}

}  // namespace

void end_responses_with_text(Task& task, const std::string& end) {
  if (end.empty() || task.kind == TaskKind::kText) {
    return;
  }
  if (std::ranges::count(task.matching.stop, end) == 0) {
    task.matching.stop.push_back(end);
  }
  for (auto& [label, tokens] : std::exchange(task.labels, {})) {
    task.labels[without_end_text(label, end)] = std::move(tokens);
  }
  task.example = [whole = std::move(task.example), end](std::int64_t i, std::int64_t context) {
    Example example = whole(i, context);
    example.reference = without_end_text(example.reference, end);
    for (std::string& choice : example.choices) {
      choice = without_end_text(choice, end);
    }
    return example;
  };
}

}  // namespace rhea
