// Paths that are shared without the user's name: that of the home folder, or of one such as /scratch/NAME.
#pragma once

#include <filesystem>
#include <string>

namespace rhea {

struct SharedPath {
  std::string path;
  std::string start = {};  // of a relative path: ~, ~/FOLDER or /FOLDER/$USER
};

// Returns a path in the home folder relative to the working directory if that lies there too, and else to the home folder.
// Returns another path relative to its last folder that has the user's name, and without any as an absolute one.
SharedPath without_home(const std::filesystem::path& path);

// Undoes that.
std::filesystem::path with_home(const SharedPath& shared);

}  // namespace rhea
