#include "cli/own_recipe/compile_command.h"

#include "cli/installation.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/json_view.h"
#include "rhea/core/log.h"
#include "rhea/core/shell_word.h"
#include "rhea/tokenizers/text/pattern.h"

#include <cstdlib>
#include <nlohmann/json.hpp>
#include <set>
#include <sstream>
#include "rhea/core/json_text.h"

namespace rhea::cli {
namespace {

namespace fs = std::filesystem;

// Escapes text for use between single quotes.
std::string escape_quotes(std::string text) {
  replace_all(text, "'", "'\\''");
  return text;
}

// Expands the placeholders. Only the wheel uses {torch} and {compiler}; its prefix is site-packages/rhea_llm/native.
std::string expand(std::string line, const fs::path& prefix) {
  const std::string torch = variable_or("RHEA_TORCH_DIR", prefix.parent_path().parent_path() / "torch");
  replace_all(line, "{compiler}", variable_or("CXX", "g++"));
  replace_all(line, "{torch}", escape_quotes(torch));
  replace_all(line, "{prefix}", escape_quotes(prefix));
  return line;
}

CompileCommand parse(const fs::path& path) {
  CompileCommand command;
  std::istringstream lines(read_file(path));
  if (!std::getline(lines, command.before) || !std::getline(lines, command.after) || !std::getline(lines, command.library)) {
    fail("{}: expected three lines; build or install Rhea again", path.string());
  }
  return command;
}

// The "output" of each entry that Rhea writes into compile_commands.json. The format allows no other mark.
constexpr std::string_view kRecipeOutput = "rhea-recipe";

// Throws Error if the database has other entries too.
std::set<std::string> recipes_in(const fs::path& database) {
  const JsonFile file(database);
  std::set<std::string> names;
  for (const JsonView& entry : file.top().items()) {
    if (entry.string("output", "") != kRecipeOutput) {
      fail("{} was not written by Rhea", database.string());
    }
    names.emplace(entry["file"].string());
  }
  return names;
}

}  // namespace

CompileCommand read_compile_command() {
  const fs::path prefix = program_folder().parent_path();
  if (const fs::path in_build_tree = prefix / "recipe_command.txt"; fs::exists(in_build_tree)) {
    return parse(in_build_tree);
  }
  const fs::path installed = prefix / "share/rhea/recipe_command.txt";
  if (!fs::exists(installed)) {
    fail("recipe_command.txt is missing next to {}: build or install Rhea again", program_folder().string());
  }
  CompileCommand command = parse(installed);
  command.before = expand(command.before, prefix);
  command.after = expand(command.after, prefix);
  replace_all(command.library, "{prefix}", prefix.string());
  command.is_installed = true;
  return command;
}

void add_to_compilation_database(const fs::path& source) {
  const fs::path folder = fs::absolute(source).parent_path();
  const fs::path database = folder / "compile_commands.json";
  const std::string compile = read_compile_command().before;
  try {
    std::set<std::string> names = fs::exists(fs::symlink_status(database)) ? recipes_in(database) : std::set<std::string>();
    names.insert(source.filename());
    nlohmann::ordered_json entries;
    for (const std::string& name : names) {
      entries.push_back({{"directory", folder.string()},
                         {"file", name},
                         {"output", kRecipeOutput},
                         {"command", compile + " -c " + shell_word(name)}});
    }
    write_file_atomically(database, dump_json(entries, /*indent=*/2, InvalidUtf8::kReplace) + "\n");
  } catch (const Error& error) {
    log_warning("{}. It stays as it is; give your editor this command: {}", error.what(), compile);
  }
}

std::string variable_or(const char* name, const std::string& fallback) {
  const char* value = std::getenv(name);
  return value != nullptr && *value != '\0' ? value : fallback;
}

}  // namespace rhea::cli
