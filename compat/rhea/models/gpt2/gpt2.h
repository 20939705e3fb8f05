// Deprecated header. compat/README.md names its replacement.
#pragma once

#include "rhea/models/build_model.h"
#include "rhea/models/gpt2.h"

#include <string_view>

namespace rhea {

[[deprecated("use model_args()")]]
inline Gpt2Args gpt2_size(std::string_view flavor) {
  return std::get<Gpt2Args>(model_args({.family = "gpt2", .flavor = std::string(flavor)}));
}

[[deprecated("use model_sizes()")]]
inline std::vector<std::string> gpt2_sizes() {
  return model_sizes("gpt2");
}

}  // namespace rhea
