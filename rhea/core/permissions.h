// Keeps what Rhea derives from private files as private as they are.
#pragma once

#include <filesystem>
#include <span>

namespace rhea {

// Takes the permissions for `output`, a file or a folder, from the users who cannot read all of `inputs`. The folders above both
// count, so an output beside its inputs usually stays as it is. Throws UsageError if it is open to such users, and either belongs
// to another user or is for everyone, like /tmp.
void limit_readers(const std::filesystem::path& output, std::span<const std::filesystem::path> inputs);

}  // namespace rhea
