#include "cli/own_recipe/compile_command.h"
#include "cli/own_recipe/own_recipe.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"

#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstring>
#include <string>

namespace rhea::cli {
namespace {

namespace fs = std::filesystem;

// Creates the folder if needed. Refuses one that somebody else has created, perhaps to have their programs executed here.
void require_private_folder(const fs::path& folder) {
  const auto refuse = [&](std::string_view reason) {
    fail("{}: {}; choose another cache folder: XDG_CACHE_HOME=FOLDER rhea run ...", folder.string(), reason);
  };
  make_folder(folder.parent_path());
  if (mkdir(folder.c_str(), 0700) != 0 && errno != EEXIST) {
    refuse(fmt::format("cannot create the folder: {}", std::strerror(errno)));
  }
  struct stat status{};
  if (lstat(folder.c_str(), &status) != 0 || !S_ISDIR(status.st_mode) || status.st_uid != geteuid()) {
    refuse("this folder must belong to you, because Rhea runs programs from it");
  }
  if ((status.st_mode & 0777) != 0700 && chmod(folder.c_str(), 0700) != 0) {
    refuse(fmt::format("cannot make the folder private: {}", std::strerror(errno)));
  }
  if (access(folder.c_str(), W_OK) != 0) {
    refuse(fmt::format("cannot write to this folder: {}", std::strerror(errno)));
  }
}

std::string home_folder() {
  const passwd* user = getpwuid(geteuid());
  return user != nullptr && user->pw_dir != nullptr ? user->pw_dir : "";
}

}  // namespace

fs::path recipe_cache_folder() {
  const std::string cache = variable_or("XDG_CACHE_HOME", "");
  const std::string home = variable_or("HOME", home_folder());
  fs::path folder;
  if (!cache.empty()) {
    folder = fs::absolute(cache) / "rhea/recipes";
  } else if (!home.empty() && access(home.c_str(), W_OK) == 0) {  // services and containers may have none
    folder = fs::absolute(home) / ".cache/rhea/recipes";
  } else {
    folder = fs::temp_directory_path() / fmt::format("rhea-recipes-{}", geteuid());  // throws if $TMPDIR is missing
  }
  require_private_folder(folder);
  return folder;
}

void remove_unused_programs(const fs::path& cache) {
  const auto oldest = fs::file_time_type::clock::now() - std::chrono::days(30);
  std::error_code error;  // another process may be removing the same
  for (const auto& entry : fs::directory_iterator(cache, error)) {
    if (const auto used = entry.last_write_time(error); !error && used < oldest) {
      fs::remove_all(entry.path(), error);
    }
  }
}

}  // namespace rhea::cli
