// The limit of its budget that has ended a run.
#pragma once

#include "rhea/train/budget.h"

#include <string>

namespace rhea {

struct ReachedLimit {
  std::string key;   // the setting that would let the run continue
  std::string text;  // for people; it names the key
};

// Both members are empty if no limit is reached.
ReachedLimit reached_limit(const Progress& progress, const Budget& budget);

}  // namespace rhea
