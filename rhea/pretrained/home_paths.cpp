#include "rhea/pretrained/home_paths.h"

#include <cstdlib>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// Empty if there is none, or if it is the root, as in some containers.
fs::path home_of_user() {
  const char* home = std::getenv("HOME");
  return home != nullptr && fs::path(home).has_relative_path() ? fs::weakly_canonical(home) : fs::path();
}

bool lies_in(const fs::path& path, const fs::path& folder) {
  const fs::path relative = path.lexically_relative(folder);
  return !relative.empty() && *relative.begin() != "..";
}

}  // namespace

SharedPath without_home(const fs::path& path) {
  const fs::path home = home_of_user();
  const fs::path absolute = fs::absolute(path).lexically_normal();
  const fs::path real = fs::weakly_canonical(absolute.parent_path()) / absolute.filename();  // a link keeps its own name
  if (home.empty() || !lies_in(real, home)) {
    return {.path = absolute};
  }
  const fs::path start = lies_in(fs::current_path(), home) ? fs::current_path() : home;
  const fs::path relative = real.lexically_relative(start);
  return {.path = *relative.begin() == ".." ? relative : "." / relative,  // "models/base" could be a name on the hub
          .start = start == home ? "~" : "~" / start.lexically_relative(home)};
}

fs::path with_home(const SharedPath& shared) {
  if (!shared.start.starts_with('~')) {
    return shared.path;
  }
  return (fs::path(home_of_user().string() + shared.start.substr(1)) / shared.path).lexically_normal();
}

}  // namespace rhea
