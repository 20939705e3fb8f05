// The reader of earlier run folders: it infers from their settings what a run_spec.json would say.
#pragma once

#include "rhea/config/spec/run_spec.h"

namespace rhea {

bool needs_upgrade(const RunSpec& spec);

// Completes a spec that has only its config and settings. A format that was detected stays unknown.
void upgrade_run(RunSpec& spec);

// Returns the spec of a model whose description has none.
DatasetSpec upgrade_description(const DatasetConfig& described);

}  // namespace rhea
