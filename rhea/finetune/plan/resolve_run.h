// The one path from parsed settings to a resolved run, for every recipe, `rhea validate` and `rhea data inspect`.
#pragma once

#include "rhea/config/parse.h"

namespace rhea {

struct FinetuneConfig;
struct RunPlace;

// Lets the defaults read the base model's config.
void provide_model_facts(FinetuneConfig& config);

// As in parse.h, for a run on `place`; null: in this process.
void resolve_run(KeyTable& keys, const RunPlace* place);

}  // namespace rhea
