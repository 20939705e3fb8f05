// Under FSDP, a matrix's `tensor` is a copy of the shards while it is unsharded. What a recipe writes to it belongs in the shard.
#pragma once

#include "rhea/models/parameter.h"

namespace rhea {

void note_gather(const Parameter& parameter);  // the shard's values are on their way to `tensor`
void note_unsharded(const Parameter& parameter, bool is_unsharded);

// Does nothing unless an unsharded `tensor` has changed. Throws UsageError if the shard has changed too.
void write_back(const Parameter& parameter);

bool has_shard_changed_since_gather(const Parameter& parameter);

}  // namespace rhea
