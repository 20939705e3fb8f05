// The folder OUTPUT.unfinished of `rhea predict`.
#pragma once

#include <filesystem>
#include <string>

namespace rhea {

inline constexpr const char* kPredictionProgressName = ".progress.json";  // hidden, so that no dataset includes it

inline std::filesystem::path unfinished_folder_of(const std::string& output) {
  return output + ".unfinished";
}

inline std::filesystem::path saved_replies_in(const std::filesystem::path& folder) {
  return folder / ".replies";
}

}  // namespace rhea
