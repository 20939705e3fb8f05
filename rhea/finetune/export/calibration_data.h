// The tokens on which an export is calibrated.
#pragma once

#include "rhea/eval/tasks/task.h"
#include "rhea/models/model.h"

#include <cstdint>

namespace rhea {

// Packs a fixed random sample of the task's examples, each with its reference, into one batch. A prefix that the examples share
// is computed once, so it does not count towards the batch's size. Throws Error if the task has no tokens.
ModelInputs calibration_batch(const Task& task, const Model& model);

}  // namespace rhea
