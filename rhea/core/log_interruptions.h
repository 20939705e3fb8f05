// Log interruptions that come and go independently, as the bar of an evaluation does within that of a training run.
#pragma once

#include "rhea/core/log.h"

namespace rhea {

// Adds one to those that are set. They run in the order in which they were added.
void add_log_interruption(LogInterruption interruption);
void remove_log_interruption(const void* context);

}  // namespace rhea
