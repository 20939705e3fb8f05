// How a start that is itself a fine-tune reads the examples of its child: as it would if `rhea eval` named the two as rivals.
#pragma once

#include "rhea/config/eval_config.h"
#include "rhea/pretrained/described_model.h"

namespace rhea {

// Both are the child's dataset, changed in every setting in which the rivals would differ. Its split and limits stay.
struct RivalReading {
  DatasetConfig own;
  DatasetConfig on_childs_columns;  // for a start that has learned another task; only its prompt settings are its own
};

// `given` has the user's settings, which hold for both models. `scored` is what the child reads.
RivalReading read_as_rival(const DescribedModel& start, const DescribedModel& child, EvalConfig given,
                           const DatasetConfig& scored);

bool is_same_reading(DatasetConfig a, DatasetConfig b);

}  // namespace rhea
