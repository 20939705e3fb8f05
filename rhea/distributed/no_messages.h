// What the defaults of ProcessGroup::send() and recv() throw.
#pragma once

#include "rhea/core/error.h"

namespace rhea {

class NoMessages : public Error {
 public:
  using Error::Error;
};

}  // namespace rhea
