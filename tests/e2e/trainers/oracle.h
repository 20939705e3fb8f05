// A generated trainer as a plain libtorch loop in fp64, without Rhea's steps or optimizer.
#pragma once

#include "tests/e2e/trainers/examples.h"
#include "tests/e2e/trainers/records.h"

#include <rhea/train/plan/training_run.h>

#include <vector>

namespace trainers {

// What the oracle takes from Rhea, beside the initial weights.
struct Curriculum {
  std::vector<Examples> steps;
  std::vector<double> rates;
  std::vector<Examples> validation;
};

// Reads the batches of a run of one rank without accumulation, and ends that run.
Curriculum read_curriculum(const Habits& habits, rhea::TrainingRun& run);

// Records all that the trainer should report, under the same names.
void run_oracle(const Habits& habits, const rhea::Model& initial, const Curriculum& curriculum, Records& records);

}  // namespace trainers
