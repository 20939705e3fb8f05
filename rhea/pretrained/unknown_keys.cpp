#include "rhea/pretrained/unknown_keys.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"

#include <cstdlib>

namespace rhea {

void report_unknown_keys(std::string_view place, std::string_view keys) {
  const char* allows = std::getenv("RHEA_ALLOW_UNKNOWN_KEYS");
  if (allows == nullptr || std::string_view(allows) != "1") {
    fail(
        "{}: Rhea does not know the setting {}, which may change what the model computes. To ignore it, set "
        "RHEA_ALLOW_UNKNOWN_KEYS=1 in the environment",
        place, keys);
  }
  log_warning("{}: ignoring the unknown setting {}, which may change what the model computes", place, keys);
}

}  // namespace rhea
