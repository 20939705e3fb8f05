// Deprecated declarations of rhea/metrics/logger.h, which includes this header.
#pragma once

#include "rhea/metrics/logger.h"

#include <memory>

namespace rhea {

[[deprecated("construct a Logger")]]
inline std::unique_ptr<Logger> build_logger(const LoggerOptions& options) {
  return std::make_unique<Logger>(options);
}

}  // namespace rhea
