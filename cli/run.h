// The steps of `rhea run` before it starts a recipe. They throw UsageError.
#pragma once

#include "cli/commands.h"
#include "cli/recipes.h"

namespace rhea::cli {

struct LaunchCounts {
  int ranks = 1;
  int restarts = 0;
};

// Takes --nproc and --restarts out of the arguments.
LaunchCounts take_launch_counts(Arguments& arguments);

// Replaces operands by settings and the names of configs by paths, and checks the result.
void prepare_settings(const Recipe& recipe, Arguments& arguments);

}  // namespace rhea::cli
