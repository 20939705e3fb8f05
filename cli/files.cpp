// ls, cp, cat and docs: the recipes and configurations that come with Rhea.
#include "rhea/core/files.h"
#include "cli/commands.h"
#include "cli/installation.h"
#include "cli/own_recipe/compile_command.h"
#include "cli/recipes.h"
#include "rhea/core/error.h"

#include <filesystem>

namespace rhea::cli {
namespace {

namespace fs = std::filesystem;

// A configuration's first line says what it is.
std::string first_comment(const fs::path& path) {
  const std::string text = read_file(path, 1 << 20);
  const std::string line = text.substr(0, text.find('\n'));
  return line.starts_with("# ") ? line.substr(2) : "";
}

constexpr std::string_view kListUsage =
    "usage: rhea ls\n\nLists the recipes, and the configurations that come with Rhea or are in ./configs.\n\n  rhea ls\n";

int list(Arguments& arguments) {
  require_count(arguments, 0, kListUsage);
  std::string text = "recipes (rhea run NAME, rhea cp NAME mine.cpp)\n";
  for (const Recipe& recipe : builtin_recipes()) {
    text += fmt::format("  {:<24} {}\n", recipe.program.name, recipe.program.summary);
  }
  text += "\nconfigurations (rhea pretrain --config NAME, rhea cat NAME)\n";
  for (const auto& [name, path] : all_configs()) {
    text += fmt::format("  {:<24} {}\n", name, first_comment(path));
  }
  return print(text);
}

constexpr std::string_view kCopyUsage =
    "usage: rhea cp RECIPE_OR_CONFIG DESTINATION [--force]\n\n"
    "Copies the source of a recipe, or a configuration, so that you can change it. DESTINATION is a file or a folder. --force\n"
    "replaces an existing file. Beside a recipe, it writes compile_commands.json for your editor.\n\n"
    "  rhea cp finetune mine.cpp\n"
    "  rhea cp llama3/small mine.toml\n";

int copy(Arguments& arguments) {
  const bool force = take_flag(arguments, "--force");
  require_count(arguments, 2, kCopyUsage);
  const fs::path source = find_recipe(arguments[0]) != nullptr ? find_recipe_source(arguments[0]) : find_config(arguments[0]);
  fs::path destination = arguments[1];
  if (fs::is_directory(destination)) {
    destination /= source.filename();
  } else if (!destination.has_extension()) {
    destination.replace_extension(source.extension());
  }
  if (fs::exists(destination) && !force) {
    fail_usage("{} already exists; --force replaces it", destination.string());
  }
  write_file_atomically(destination, read_file(source));
  if (source.extension() == ".cpp") {
    add_to_compilation_database(destination);
  }
  return print(fmt::format("{} -> {}\n", arguments[0], destination.string()));
}

constexpr std::string_view kCatUsage =
    "usage: rhea cat CONFIG\n\nPrints a configuration: a file, or a name from rhea ls.\n\n  rhea cat llama3/small\n";

int cat(Arguments& arguments) {
  require_count(arguments, 1, kCatUsage);
  return print(read_file(find_config(arguments[0])));
}

constexpr std::string_view kDocsUsage =
    "usage: rhea docs\n\nPrints docs/config.md: every setting of every recipe.\n\n  rhea docs > settings.md\n";

int docs(Arguments& arguments) {
  require_count(arguments, 0, kDocsUsage);
  return print(config_documentation());
}

}  // namespace

constexpr Command kList = {"ls", "list recipes and configurations", kListUsage, list, /*needs_arguments=*/false};
constexpr Command kCopy = {"cp", "copy a recipe or a configuration, to change it", kCopyUsage, copy};
constexpr Command kCat = {"cat", "print a configuration", kCatUsage, cat};
constexpr Command kDocs = {"docs", "print the documentation of all settings", kDocsUsage, docs, /*needs_arguments=*/false};

}  // namespace rhea::cli
