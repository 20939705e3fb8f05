#include "cli/own_recipe/compile_command.h"

#include "cli/installation.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/tokenizers/text/pattern.h"

#include <cstdlib>
#include <sstream>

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

std::string shell_word(const std::string& word) {
  return "'" + escape_quotes(word) + "'";
}

std::string variable_or(const char* name, const std::string& fallback) {
  const char* value = std::getenv(name);
  return value != nullptr && *value != '\0' ? value : fallback;
}

}  // namespace rhea::cli
