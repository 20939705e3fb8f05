// Tells a GGUF adapter that could not be written from one that the format cannot hold.
#pragma once

#include "rhea/core/error.h"

namespace rhea {

// Trying again may help, as after a full disk.
class WriteError : public InputError {
 public:
  using InputError::InputError;
};

}  // namespace rhea
