// The mark on weights that do not give the trained model when they are loaded into the plain architecture.
#pragma once

#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/text.h"

#include <filesystem>

namespace rhea {

// In a checkpoint, a run or a result. It holds the cause.
inline constexpr const char* kCustomModelName = "custom_model.txt";

inline void reject_custom_model(const std::filesystem::path& folder) {
  if (std::filesystem::exists(folder / kCustomModelName)) {
    fail_usage("{} holds a custom model, which only its own recipe can run: {}", folder.string(),
               trimmed(read_file(folder / kCustomModelName)));
  }
}

}  // namespace rhea
