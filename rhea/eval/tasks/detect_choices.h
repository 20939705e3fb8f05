// Recognizes the common layouts of multiple-choice files.
#pragma once

#include "rhea/config/eval_config.h"

namespace rhea {

// Returns `task`, with templates filled in if it has none and the first record has choices: a list `choices` or `options`, ARC's
// `choices.text`, or the columns A, B, ... Throws UsageError if it cannot tell their question and answer.
TaskConfig with_detected_choices(const DatasetConfig& dataset, TaskConfig task);

}  // namespace rhea
