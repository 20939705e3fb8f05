// Recognizes the common layouts of multiple-choice files.
#pragma once

#include "rhea/config/eval_config.h"
#include "rhea/core/json_view.h"

namespace rhea {

// Returns `task`. If it lacks a prompt or an answer and the records have choices, the templates that it lacks are filled in.
// Choices are a list or an object `choices` or `options`, ARC's `choices.text`, or columns such as A, B, ... or option_1,
// option_2, ... Throws UsageError if it cannot tell their question and answer, and for a task that stays incomplete.
TaskConfig with_detected_choices(const DatasetConfig& dataset, TaskConfig task);

// Returns the paths of the fields that hold the record's choices; none if it has no choices.
std::vector<std::string> choice_fields(const JsonView& record);

// Tells how the first record reads as a chat, where its choices are, and whether its answer is a text. Empty without choices.
// Runs store this text, so it must not change.
std::string quiz_layout(const DatasetConfig& dataset, const std::vector<std::string>& column_map);

}  // namespace rhea
