#include "rhea/config/spec/recipe_files.h"

#include "rhea/config/shipped_files.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/text.h"

#include <unistd.h>

#include <algorithm>
#include <fstream>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// A program ends with the files, a line with their size, and this.
constexpr std::string_view kRecipeFilesMark = " bytes of recipe files\n";

// Paths must not lead out of the folder that they are unpacked into.
bool is_whole_path(const fs::path& path) {
  return path.is_absolute() && path.has_filename() && path == path.lexically_normal();
}

RecipeFiles parse_recipe_files(std::string_view text, const fs::path& place) {
  RecipeFiles files;
  while (!text.empty() || files.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    const std::size_t space = std::min(line.find(' '), line.size());
    const auto bytes = parse_number<std::size_t>(line.substr(0, space));
    const fs::path path = line.substr(std::min(space + 1, line.size()));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    if (!bytes || *bytes >= text.size() || text[*bytes] != '\n' || !is_whole_path(path)) {
      fail("{}: the recipe's file number {} is corrupt: expected its size, its absolute path and that many bytes", place.string(),
           files.size() + 1);
    }
    files.push_back({.path = path, .text = std::string(text.substr(0, *bytes))});
    text.remove_prefix(*bytes + 1);
  }
  return files;
}

RecipeFiles appended_recipe_files(const fs::path& program) {
  const MappedFile file(program);
  std::string_view text(reinterpret_cast<const char*>(file.bytes().data()), file.bytes().size());
  if (!text.ends_with(kRecipeFilesMark)) {
    return {};
  }
  text.remove_suffix(kRecipeFilesMark.size());
  const std::size_t end = text.rfind('\n') + 1;
  const std::size_t bytes = std::min(parse_number<std::size_t>(text.substr(end)).value_or(0), end);
  return parse_recipe_files(text.substr(end - bytes, bytes), program);
}

// A built-in recipe is the program rhea-NAME in a build tree or an installation. Returns NAME, or nothing for another program.
std::string builtin_recipe_name(const fs::path& program) {
  constexpr std::string_view kPrefix = "rhea-";
  std::error_code error;
  const std::string name = fs::canonical(program, error).filename();
  return name.starts_with(kPrefix) ? name.substr(kPrefix.size()) : "";
}

RecipeFiles builtin_recipe_files(const fs::path& program) {
  const std::string name = builtin_recipe_name(program);
  if (name.empty()) {
    return {};
  }
  for (const fs::path& folder : share_folders()) {
    const fs::path source = folder / "recipes" / (name + ".cpp");
    if (folder.is_absolute() && fs::is_regular_file(source)) {  // the working directory says nothing about the program
      return {{.path = source, .text = read_file(source)}};
    }
  }
  return {};
}

}  // namespace

std::uint64_t hash_recipe_files(const RecipeFiles& files) {
  std::string hashes;
  for (const RecipeFile& file : files) {
    hashes += fmt::format("{:016x}", xxh64(file.text));
  }
  return xxh64(hashes);
}

std::string recipe_files_text(const RecipeFiles& files) {
  std::string text;
  for (const RecipeFile& file : files) {
    text += fmt::format("{} {}\n{}\n", file.text.size(), file.path.string(), file.text);
  }
  return text;
}

RecipeFiles read_recipe_files(const fs::path& folder) {
  const fs::path path = folder / kRecipeFilesName;
  return fs::exists(path) ? parse_recipe_files(read_file(path), path) : RecipeFiles();
}

void append_recipe_files(const fs::path& program, const RecipeFiles& files) {
  const std::string text = recipe_files_text(files);
  std::ofstream stream(program, std::ios::binary | std::ios::app);
  stream << text << fmt::to_string(text.size()) << kRecipeFilesMark;
  stream.close();
  if (stream.fail()) {
    fail("{}: cannot write the recipe's source into its program. The disk may be full", program.string());
  }
}

RecipeFiles recipe_files_of(const fs::path& program) {
  const bool is_readable = access(program.c_str(), R_OK) == 0;
  const RecipeFiles appended = is_readable ? appended_recipe_files(program) : RecipeFiles();
  return appended.empty() ? builtin_recipe_files(program) : appended;
}

RecipeFiles own_recipe_files() {
  return recipe_files_of("/proc/self/exe");  // which stays this file when `rhea run` builds the next version
}

std::string recipe_identity() {
  const fs::path program = "/proc/self/exe";
  if (access(program.c_str(), R_OK) != 0) {
    return {};
  }
  if (const RecipeFiles files = appended_recipe_files(program); !files.empty()) {
    return fmt::format("source {:016x}", hash_recipe_files(files));
  }
  if (!builtin_recipe_name(program).empty()) {
    return "built-in";  // whose source changes with each release
  }
  const MappedFile file(program);
  return fmt::format("program {:016x}", xxh64({reinterpret_cast<const char*>(file.bytes().data()), file.bytes().size()}));
}

fs::path unpack_recipe_files(const RecipeFiles& files, const fs::path& folder) {
  for (const RecipeFile& file : files) {
    if (const fs::path copy = folder / file.path.relative_path(); !fs::exists(copy)) {
      write_file_atomically(copy, file.text);
    }
  }
  return folder / files.front().path.relative_path();
}

}  // namespace rhea
