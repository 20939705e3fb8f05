// Measures what model.flavor=auto depends on: the corpus and the machine.
#pragma once

#include "rhea/config/scaling/auto_settings.h"

namespace rhea {

struct RunPlace;

// Both must outlive the result.
AutoFacts auto_facts(const PretrainConfig& config, const RunPlace& place);

}  // namespace rhea
