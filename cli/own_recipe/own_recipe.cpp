#include "cli/own_recipe/own_recipe.h"

#include "cli/own_recipe/compile_command.h"
#include "rhea/config/parse.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"

#include <unistd.h>
#include <cstdlib>

#include <array>
#include <fstream>
#include <string_view>

namespace rhea::cli {
namespace {

namespace fs = std::filesystem;

constexpr const char* kArchitectureOptionsVariable = "RHEA_ARCHITECTURE_OPTIONS";

bool is_source(const fs::path& path) {
  const fs::path suffix = path.extension();
  return suffix == ".cpp" || suffix == ".cc" || suffix == ".cxx";
}

// Whether the kernel can start it: an ELF file, or a script that names its interpreter.
bool begins_as_program(const fs::path& path) {
  std::array<char, 4> begin{};
  std::ifstream file(path, std::ios::binary);
  file.read(begin.data(), begin.size());
  const std::string_view text(begin.data(), static_cast<std::size_t>(file.gcount()));
  return text == "\177ELF" || text.starts_with("#!");
}

}  // namespace

bool is_recipe_file(const std::string& name) {
  return name.find('/') != std::string::npos || is_source(name);
}

bool is_program_file(const std::string& name) {
  return is_recipe_file(name) && !is_source(name);
}

fs::path absolute_recipe_path(const std::string& name) {
  const fs::path given = fs::absolute(name);
  return fs::canonical(given.parent_path()) / given.filename();
}

fs::path program_of_file(const std::string& name) {
  if (!fs::exists(name)) {
    fail_usage("recipe {}: there is no such file{}", name, looked_for(name));
  }
  if (!fs::is_regular_file(name)) {
    fail_usage("recipe {}: expected a .cpp file or a program, not a folder", name);
  }
  fs::path path = absolute_recipe_path(name);
  // The name decides first: on some file systems every file is executable.
  if (is_source(path)) {
    return build_recipe(path);
  }
  if (!begins_as_program(path)) {
    fail_usage("recipe {}: expected a .cpp file or a program, but this is neither", name);
  }
  if (access(path.c_str(), X_OK) != 0) {
    fail_usage("recipe {}: this program is not executable; run chmod +x {}", name, name);
  }
  return path;
}

void take_architectures(std::vector<std::string>& arguments) {
  std::string libraries;
  std::string options;
  for (const std::string& name : take_values(arguments, "--recipe")) {
    if (!is_source(name) || !fs::is_regular_file(name)) {
      fail_usage("--recipe {}: expected the .cpp file of a recipe{}", name, fs::exists(name) ? "" : looked_for(name));
    }
    const fs::path source = absolute_recipe_path(name);
    libraries += build_recipe(source, /*as_library=*/true).string() + "\n";
    options += " --recipe " + source.string();
  }
  if (!libraries.empty()) {
    setenv(kArchitecturesVariable, libraries.c_str(), 1);
    setenv(kArchitectureOptionsVariable, options.c_str(), 1);
  }
}

std::string architecture_options() {
  return variable_or(kArchitectureOptionsVariable, "");
}

}  // namespace rhea::cli
