// Deprecated declarations of rhea/config/generate_config.h, which includes this header.
#pragma once

#include "rhea/config/generate_config.h"

#include <utility>

namespace rhea {

// Synchronizes the deprecated `checkpoint` field with `model`, then checks the config.
inline void check(GenerateConfig& config) {
  if (config.model.empty()) {
    config.model = config.checkpoint;
  }
  config.checkpoint = config.model;
  check(std::as_const(config));
}

}  // namespace rhea
