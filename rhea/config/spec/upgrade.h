// The reader of earlier run folders: it infers from their settings what a run_spec.json would say.
#pragma once

#include "rhea/config/spec/run_spec.h"

namespace rhea {

bool needs_upgrade(const RunSpec& spec);

// Completes a spec that has only its config and settings. A format that was detected stays unknown.
void upgrade_run(RunSpec& spec);

// Tells the table of a saved run which kinds its config declares.
void upgrade_declared_kinds(RunSpec& spec);

// Returns the spec of a model whose description has none.
DatasetSpec upgrade_description(const DatasetConfig& described);

// Gives a resumed run the saved value of a setting whose default has changed, unless the user has set it.
void keep_earlier_arithmetic(KeyTable& keys, const RunSpec& saved);

// Tells whether a repeated command can take the run's saved value for this key.
bool can_restore_after_upgrade(const Key& key, const RunSpec& saved);

}  // namespace rhea
