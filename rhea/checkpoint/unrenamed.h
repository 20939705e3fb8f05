// Checkpoints that are complete, but still have their temporary name because the rename failed or the writer was killed.
#pragma once

#include <filesystem>

namespace rhea {

// Renames the newest of them, if it is later than all other checkpoints, and removes the superseded ones. No process may be
// writing in the folder.
void recover_unrenamed_checkpoint(const std::filesystem::path& folder);

// Removes those of earlier steps than the newest one, so that they do not fill the disk while renames keep failing.
void remove_older_unrenamed_checkpoints(const std::filesystem::path& folder);

// Throws Error unless folders can be renamed in this one.
void require_folder_renames(const std::filesystem::path& folder);

}  // namespace rhea
