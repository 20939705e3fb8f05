#pragma once

#include "rhea/core/stop_signal.h"

namespace rhea {

// Ends a command whose work is done already. Any other Stopped leaves it unfinished.
class NothingToDo : public Stopped {
 public:
  using Stopped::Stopped;
};

}  // namespace rhea
