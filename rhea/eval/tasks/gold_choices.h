// Finds the choice that each answer of a multiple-choice file means. An answer such as "2" or "A" may be a choice's text, its
// label or its index, so the reading that fits the most records is used for all.
#pragma once

#include "rhea/eval/tasks/task_records.h"

#include <span>

namespace rhea {

struct ChoiceSource {
  std::string place;
  std::vector<std::string> labels = {};  // that the record gives its choices; none: A, B, ...
};

// Sets each record's gold, makes its answer that choice's text, and removes empty choices. `expression` is what task.answer
// prints, for advice. Throws Error for an answer that means no choice, and UsageError if two readings fit alike.
void resolve_gold_choices(std::span<TaskRecord> records, std::span<const ChoiceSource> sources, std::string_view expression);

}  // namespace rhea
