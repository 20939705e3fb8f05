#include "cli/installation.h"

#include "rhea/config/shipped_files.h"
#include "rhea/core/error.h"

#include <fmt/ranges.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <sstream>

namespace rhea::cli {

namespace fs = std::filesystem;

fs::path program_folder() {
  return fs::read_symlink("/proc/self/exe").parent_path();
}

fs::path sibling_program(std::string_view name) {
  fs::path program = program_folder() / fmt::format("rhea-{}", name);
  if (access(program.c_str(), X_OK) != 0) {
    fail("{} is missing: build it with ninja -C build rhea-{} (./run_train.sh builds everything)", program.string(), name);
  }
  return program;
}

void hide_other_libtorch() {
  const char* inherited = std::getenv("LD_LIBRARY_PATH");
  if (inherited == nullptr) {
    return;
  }
  const char* own = std::getenv("RHEA_TORCH_DIR");
  std::vector<std::string> kept;
  std::istringstream folders(inherited);
  for (std::string folder; std::getline(folders, folder, ':');) {
    std::error_code unreadable;
    const bool is_own = own != nullptr && fs::equivalent(folder, fs::path(own) / "lib", unreadable);
    if (is_own || !fs::exists(fs::path(folder) / "libtorch_cpu.so", unreadable)) {
      kept.push_back(folder);
    }
  }
  setenv("LD_LIBRARY_PATH", fmt::to_string(fmt::join(kept, ":")).c_str(), /*overwrite=*/1);
}

void exec_program(const fs::path& program, const std::vector<std::string>& arguments) {
  std::vector<std::string> words = {program.string()};
  words.insert(words.end(), arguments.begin(), arguments.end());
  std::vector<char*> pointers;
  for (std::string& word : words) {
    pointers.push_back(word.data());
  }
  pointers.push_back(nullptr);
  execv(program.c_str(), pointers.data());
  fail("{}: cannot start: {}", program.string(), std::strerror(errno));
}

fs::path find_recipe_source(std::string_view name) {
  for (const fs::path& folder : share_folders()) {
    fs::path source = folder / "recipes" / fmt::format("{}.cpp", name);
    if (fs::is_regular_file(source)) {
      return source;
    }
  }
  fail("recipe {0}: cannot find its source {0}.cpp, neither in ./recipes/ nor in the installation of {1}", name,
       program_folder().string());
}

}  // namespace rhea::cli
