// An upgrade can change a config that comes with Rhea, so the same command would continue a run with other settings. A run
// therefore saves a hash of each such config. Unless they match, the command acts as `rhea resume` does: the run keeps all that
// the command line and the user's own files leave open.
#pragma once

#include "rhea/config/spec/run_spec.h"

namespace rhea {

// Call it after reading `files` and the overrides into the keys, and before resolving defaults.
BundledConfigs reconcile_bundled_configs(const TrainConfig& config, KeyTable& keys, std::span<const ConfigFile> files);

}  // namespace rhea
