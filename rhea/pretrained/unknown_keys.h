// What happens when a model's config.json or GGUF metadata has a key that Rhea does not know.
#pragma once

#include <string_view>

namespace rhea {

// Throws Error, or warns if RHEA_ALLOW_UNKNOWN_KEYS=1. That is a variable of the environment because commands without a config,
// such as `rhea export`, open models too. `place` is the file, or an object in it.
void report_unknown_keys(std::string_view place, std::string_view keys);

}  // namespace rhea
