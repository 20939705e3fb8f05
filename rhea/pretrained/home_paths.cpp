#include "rhea/pretrained/home_paths.h"

#include "rhea/tokenizers/text/pattern.h"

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

std::string name_of_user() {
  const char* name = std::getenv("USER");
  return name != nullptr ? name : "";
}

SharedPath without_user(const fs::path& absolute) {
  const std::string folder = "/" + name_of_user() + "/";
  std::string path = absolute.string();
  const std::size_t last = path.rfind(folder);
  if (last == std::string::npos) {
    return {.path = path};
  }
  std::string start = path.substr(0, last + folder.size());
  replace_all(start, folder, "/$USER/");
  start.pop_back();
  return {.path = "./" + path.substr(last + folder.size()), .start = start};
}

}  // namespace

SharedPath without_home(const fs::path& path) {
  const fs::path home = home_of_user();
  const fs::path absolute = fs::absolute(path).lexically_normal();
  const fs::path real = fs::weakly_canonical(absolute.parent_path()) / absolute.filename();  // a link keeps its own name
  if (home.empty() || !lies_in(real, home)) {
    return without_user(absolute);
  }
  const fs::path start = lies_in(fs::current_path(), home) ? fs::current_path() : home;
  const fs::path relative = real.lexically_relative(start);
  return {.path = *relative.begin() == ".." ? relative : "." / relative,  // "models/base" could be a name on the hub
          .start = start == home ? "~" : "~" / start.lexically_relative(home)};
}

fs::path with_home(const SharedPath& shared) {
  std::string start = shared.start;
  if (start.starts_with('~')) {
    start.replace(0, 1, home_of_user().string());
  } else {
    replace_all(start, "$USER", name_of_user());
  }
  return start.empty() ? fs::path(shared.path) : (fs::path(start) / shared.path).lexically_normal();
}

}  // namespace rhea
