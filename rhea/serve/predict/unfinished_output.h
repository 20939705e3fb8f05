// The folder OUTPUT.unfinished of `rhea predict`.
#pragma once

#include "rhea/core/json_view.h"

namespace rhea {

inline constexpr const char* kPredictionProgressName = ".progress.json";  // hidden, so that no dataset includes it

inline std::filesystem::path unfinished_folder_of(const std::string& output) {
  return output + ".unfinished";
}

inline std::filesystem::path saved_replies_in(const std::filesystem::path& folder) {
  return folder / ".replies";
}

inline bool was_begun_without(const std::string& output, std::string_view feature) {
  const std::filesystem::path progress = unfinished_folder_of(output) / kPredictionProgressName;
  return std::filesystem::exists(progress) && !JsonFile(progress).top().boolean(feature, false);
}

// Such a folder holds whole rows in one dialect, without the blank ones, and has to be finished in the same way.
inline bool was_begun_by_earlier_release(const std::string& output) {
  return was_begun_without(output, "keeps_layout");
}

}  // namespace rhea
