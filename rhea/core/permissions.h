// Keeps what Rhea derives from private files as private as they are.
#pragma once

#include <filesystem>
#include <span>

namespace rhea {

// Tells whether `output`, a file or a folder, is open to a user who cannot read all of `inputs`: by the permissions of both, or
// with those of the folders above them.
bool has_more_readers(const std::filesystem::path& output, std::span<const std::filesystem::path> inputs);

// Takes the permissions for `output` from those users. Throws UsageError if they can reach it and it is not the user's alone, as
// with /tmp or a team's folder.
void limit_readers(const std::filesystem::path& output, std::span<const std::filesystem::path> inputs);

}  // namespace rhea
