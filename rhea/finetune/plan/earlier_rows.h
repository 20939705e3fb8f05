// A further round on a table also trains on the earlier rounds' rows if its own lack a label, which the model would forget.
#pragma once

#include "rhea/config/finetune_config.h"
#include "rhea/config/spec/resolve.h"

namespace rhea {

// Puts the earlier rounds' files before dataset.path, which must be surveyed. Changes nothing if adapter.replay=0 is given, or if
// the user has chosen parts or proportions of the files. Throws UsageError if they are gone, have changed or contradict the new
// rows.
void add_earlier_rows(FinetuneConfig& config, const KeyTable& keys, const ParentModel& parent);

// Gives a run that resumes the files that add_earlier_rows() has added.
void keep_earlier_rows(FinetuneConfig& config, const FinetuneConfig& saved);

}  // namespace rhea
