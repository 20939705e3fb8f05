// Scores responses whose references are JSON or tool calls: as values, and field by field.
#pragma once

#include "rhea/eval/scores/run_task.h"

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace rhea {

bool calls_a_tool(std::string_view response);

enum class AnswerStructure : std::uint8_t { kNone, kJson, kToolCalls, kSomeToolCalls };

// Answers are tool calls, or else JSON objects and arrays, if at least half of the references are. With fewer calls, a model that
// never calls a tool would match most references, so kSomeToolCalls has no tool_call_match. A task that extracts its answers
// has no structure.
AnswerStructure answer_structure(const Task& task, std::span<const std::string> references);

// Adds json_match and valid_json, or tool_call_match, right_tool and valid_tool_call, and fills in Outcome::fields. The strict
// match decides Outcome::correct. Does nothing for answers without a structure.
void add_structured_scores(const Task& task, std::span<Outcome> outcomes);

struct FieldCounts {
  std::string name = {};
  std::int64_t expected = 0, predicted = 0, correct = 0;

  void add(const FieldOutcome& field);
};

// Returns the counts over all fields of one response.
FieldCounts count_fields(const Outcome& outcome);

// Returns the counts of each field, those with the most errors first.
std::vector<FieldCounts> counts_by_field(std::span<const Outcome> outcomes);

}  // namespace rhea
