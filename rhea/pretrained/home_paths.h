// Paths that are shared without the user's home folder, whose name is often the user's.
#pragma once

#include <filesystem>
#include <string>

namespace rhea {

struct SharedPath {
  std::string path;
  std::string start = {};  // of a relative path: ~ or ~/FOLDER
};

// Returns a path in the home folder relative to the working directory if that lies there too, and else to the home folder.
// Returns any other path as an absolute one.
SharedPath without_home(const std::filesystem::path& path);

// Undoes that.
std::filesystem::path with_home(const SharedPath& shared);

}  // namespace rhea
