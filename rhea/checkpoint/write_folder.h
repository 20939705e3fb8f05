// Folders that are complete or absent: written beside their place, then renamed. Checkpoints, adapters and models are.
#pragma once

#include <filesystem>
#include <functional>
#include <string_view>

namespace rhea {

// write(folder) fills a new one beside `target`, "NAME.tmp-HOST-PID", which then takes its
// place as replace_folder() says. Throws Error, or what write() throws, with `target` as it was. After a storage fault,
// write() is called again. A complete folder that cannot be renamed keeps its temporary name.
void write_folder(const std::filesystem::path& target, const std::function<void(const std::filesystem::path& folder)>& write);

// The same in three steps, for several writers: begin_folder() makes the new folder and returns its path, finish_folder() puts it
// in its place. What happens in between, write_or_remove() calls: when write() throws anything but a RenameError, it removes
// `unfinished`.
std::filesystem::path begin_folder(const std::filesystem::path& target);
void write_or_remove(const std::filesystem::path& unfinished, const std::function<void()>& write);
void finish_folder(const std::filesystem::path& folder, const std::filesystem::path& target);

// The same for one large file.
void write_whole_file(const std::filesystem::path& target, const std::function<void(const std::filesystem::path& file)>& write);

// Renames `finished` to `target` so that one of the two is there at every moment, also after a kill. What was there is removed:
// the two folders are exchanged in one step or, where the file system cannot do that (NFS), the old one waits as NAME.replaced
// until the new one is there. Throws Error.
void replace_folder(const std::filesystem::path& finished, const std::filesystem::path& target, bool can_exchange = true);

// Puts back what a kill left as NAME.replaced in this folder where NAME is missing, and removes the others.
void restore_replaced_folders(const std::filesystem::path& folder);

// Removes a folder so that a kill in the middle leaves no half of it. Failures are warnings.
void remove_whole_folder(const std::filesystem::path& folder);

// Removes the unfinished folders NAME.tmp-HOST-PID where is_ours(NAME) and the writer has ended. A writer on another host counts
// as ended when nothing in its folder has changed for an hour. Failures are warnings.
void remove_leftovers(const std::filesystem::path& folder, const std::function<bool(std::string_view name)>& is_ours);

}  // namespace rhea
