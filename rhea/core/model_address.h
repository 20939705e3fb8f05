// Tells a hosted model (hub/hosted_model.h) from a local one.
#pragma once

#include <string_view>

namespace rhea {

inline bool is_model_address(std::string_view model) {
  return model.starts_with("http://") || model.starts_with("https://");
}

}  // namespace rhea
