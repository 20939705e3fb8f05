// The folder OUTPUT.unfinished of `rhea predict`.
#pragma once

#include "rhea/core/json_view.h"

namespace rhea {

inline constexpr const char* kPredictionProgressName = ".progress.json";  // hidden, so that no dataset includes it

inline std::filesystem::path unfinished_folder_of(const std::string& output) {
  return output + ".unfinished";
}

// Such a folder holds whole rows in one dialect, without the blank ones, and has to be finished in the same way.
inline bool was_begun_by_earlier_release(const std::string& output) {
  const std::filesystem::path progress = unfinished_folder_of(output) / kPredictionProgressName;
  return std::filesystem::exists(progress) && !JsonFile(progress).top().boolean("keeps_layout", false);
}

}  // namespace rhea
