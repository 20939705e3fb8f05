// Moves the files that a run would overwrite out of its way.
#pragma once

#include <filesystem>
#include <string_view>

namespace rhea {

// Returns folder/NAME-1, or the next number that is free.
std::filesystem::path unused_name(const std::filesystem::path& folder, std::string_view name);

}  // namespace rhea
