#include "cli/own_recipe/compile_command.h"
#include "cli/own_recipe/own_recipe.h"
#include "cli/own_recipe/program_inputs.h"
#include "rhea/config/spec/recipe_files.h"
#include "rhea/core/error.h"
#include "rhea/core/file_lock.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/log.h"
#include "rhea/core/shell_word.h"

#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <string>

namespace rhea::cli {
namespace {

namespace fs = std::filesystem;

constexpr int kCommandNotFound = 127;  // the shell's exit status

// Two builds at once are slower but harmless, so a file system without locks will do.
std::unique_ptr<FileLock> lock_if_possible(const fs::path& path) {
  try {
    return std::make_unique<FileLock>(path);
  } catch (const Error&) {
    return nullptr;
  }
}

// A recipe's program and the list of what it was made of.
struct BuiltRecipe {
  fs::path folder, program, inputs;
  bool is_up_to_date() const { return fs::exists(program) && inputs_are_unchanged(inputs); }
};

// If the library is older than its headers, its objects may have another layout than the program expects.
void warn_of_old_library(const ProgramInputs& inputs) {
  if (inputs.include_folders.empty()) {
    return;
  }
  const std::string headers = (inputs.include_folders.front() / "rhea/").string();
  const auto built = fs::last_write_time(inputs.library);
  for (const fs::path& file : inputs.sources) {
    if (file.string().starts_with(headers) && fs::last_write_time(file) > built) {
      log_warning("{} has changed since Rhea was built; build Rhea again: tools/build.sh release", file.string());
      return;
    }
  }
}

// `read` has the source first, and lacks the system's headers.
RecipeFiles files_outside_rhea(const std::vector<fs::path>& read, const std::vector<fs::path>& include_folders) {
  RecipeFiles files;
  for (const fs::path& file : read) {
    const fs::path path = file.lexically_normal();
    const bool is_in_rhea = std::ranges::any_of(include_folders, [&path](const fs::path& folder) {
      return path.string().starts_with((folder / "rhea/").lexically_normal().string());
    });
    if (files.empty() || (!is_in_rhea && std::ranges::count(files, path, &RecipeFile::path) == 0)) {
      files.push_back({.path = path, .text = read_file(file)});
    }
  }
  return files;
}

// Builds in a temporary folder and renames the result, so that an interrupted build leaves no program behind.
void build(const fs::path& source, const CompileCommand& command, const BuiltRecipe& built) {
  std::string name = built.folder / "building-XXXXXX";
  if (mkdtemp(name.data()) == nullptr) {
    fail("{}: cannot write to this folder: {}", built.folder.string(), std::strerror(errno));
  }
  const fs::path folder = name, program = folder / "program", dependencies = folder / "dependencies", search = folder / "search";
  const std::int64_t began = time_of_change(folder);
  const std::string compile = fmt::format("{} -MD -MT program -MF {} {} -o {} {}", command.before, shell_word(dependencies),
                                          shell_word(source), shell_word(program), command.after);
  const std::string list_folders =
      fmt::format("LC_ALL=C {} -E -v -x c++ /dev/null -o /dev/null 2>{}", command.before, shell_word(search));
  const fs::path headers = folder / "headers";  // only the compiler knows which are the system's
  const std::string list_headers =
      fmt::format("{} -w -MM -MT program -MF {} {}", command.before, shell_word(headers), shell_word(source));
  if (const int status = std::system(fmt::format("{} && {} && {}", compile, list_folders, list_headers).c_str()); status != 0) {
    fs::remove_all(folder);
    if (WIFSIGNALED(status) || WEXITSTATUS(status) > 128) {
      fail("{}: building was interrupted", source.string());
    }
    if (WEXITSTATUS(status) == kCommandNotFound) {
      fail("{}: no C++ compiler found; install g++ 12 or newer (apt-get install g++)", source.string());
    }
    fail("{} does not compile: fix the first error above and try again", source.string());
  }
  const ProgramInputs inputs{.sources = read_dependencies(read_file(dependencies)),
                             .include_folders = read_include_folders(read_file(search)),
                             .library = command.library,
                             .build_began = began};
  if (!command.is_installed) {  // pip does not preserve modification times
    warn_of_old_library(inputs);
  }
  append_recipe_files(program, files_outside_rhea(read_dependencies(read_file(headers)), inputs.include_folders));
  const std::string list = list_inputs(inputs);
  fs::remove(built.inputs);  // an old list must never describe a new program
  fs::rename(program, built.program);
  write_file_atomically(built.inputs, list);
  fs::remove_all(folder);
  if (access(built.program.c_str(), X_OK) != 0) {  // a folder that is mounted with noexec
    fail("{}: programs cannot be started from this folder; choose another one: XDG_CACHE_HOME=FOLDER rhea run ...",
         built.folder.string());
  }
}

}  // namespace

fs::path build_recipe(const fs::path& source, bool as_library) {
  CompileCommand command = read_compile_command();
  command.before += as_library ? " -fPIC" : "";
  command.after += as_library ? " -shared" : "";
  if (!fs::exists(command.library)) {
    fail("{} is missing: build Rhea first", command.library);
  }
  const fs::path cache = recipe_cache_folder(), path = fs::absolute(source);
  const std::string identity = fmt::format("{}\n{}\n{}\n{}\n{}", path.string(), command.before, command.after,
                                           variable_or("CPATH", ""), variable_or("CPLUS_INCLUDE_PATH", ""));
  const fs::path folder = cache / fmt::format("{:016x}", hash_name(identity));
  const BuiltRecipe built{folder, folder / source.stem(), folder / "built.inputs"};
  make_folder(folder);
  fs::last_write_time(folder, fs::file_time_type::clock::now());  // for remove_unused_programs()
  if (built.is_up_to_date()) {
    return built.program;
  }
  const auto lock = lock_if_possible(folder / "built.lock");
  if (!built.is_up_to_date()) {  // else another process has built it in the meantime
    log_info("building {}", source.string());
    build(path, command, built);
    remove_unused_programs(cache);
  }
  return built.program;
}

}  // namespace rhea::cli
