// ls, cp, cat and docs: the recipes and configurations that come with Rhea.
#include "rhea/core/files.h"
#include "cli/commands.h"
#include "cli/installation.h"
#include "cli/own_recipe/compile_command.h"
#include "cli/recipes.h"
#include "rhea/config/translate/translate.h"
#include "rhea/core/error.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/storage.h"

#include <filesystem>

#include <fmt/ranges.h>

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
  text += "\na model to edit, with its pre-training loop: rhea cp llama mine.cpp\n";
  text += "a trainer that is not a language model's, flow matching on images: rhea cp flow mine.cpp\n";
  text += "\nconfigurations (rhea pretrain --config NAME, rhea cat NAME)\n";
  for (const auto& [name, path] : all_configs()) {
    text += fmt::format("  {:<24} {}\n", name, first_comment(path));
  }
  return print(text);
}

constexpr std::string_view kCopyUsage =
    "usage: rhea cp RECIPE_OR_CONFIG DESTINATION [--force]\n\n"
    "Copies the source of a recipe, or a configuration, so that you can change it. DESTINATION is a file or a folder. --force\n"
    "replaces an existing file. Beside a recipe, it writes compile_commands.json for your editor. A config of torchtune or\n"
    "torchtitan is translated.\n\n"
    "  rhea cp finetune mine.cpp\n"
    "  rhea cp llama my_llama.cpp\n"
    "  rhea cp llama3/small mine.toml\n";

bool is_yaml(const fs::path& path) {
  const std::string extension = lower_case(path.extension().string());
  return extension == ".yaml" || extension == ".yml";
}

std::optional<TranslatedConfig> translate_if_foreign(const fs::path& source) {
  const std::string extension = lower_case(source.extension().string());
  if (extension == ".py" && read_file(source).find("torchtitan") != std::string::npos) {
    fail_usage("{}: only torchtitan's TOML configs are translated. docs/migration.md has the keys of its Python configs",
               source.string());
  }
  const bool is_config = extension == ".toml" || is_yaml(source);
  return is_config ? translate_config(load_config_file(source)) : std::nullopt;
}

int write_translation(const TranslatedConfig& config, const fs::path& source, const fs::path& destination) {
  if (destination.extension() != ".toml" || is_same_file(source, destination)) {
    fail_usage("{}: a translation needs a .toml file of its own", destination.string());
  }
  write_file_atomically(destination, config.toml);
  print(fmt::format("{} -> {}, translated from {}\n", source.string(), destination.string(), config.trainer));
  if (!config.differences.empty()) {
    print(fmt::format("\nnot carried over:\n  - {}\n", fmt::join(config.differences, "\n  - ")));
  }
  if (!config.edits.empty()) {
    std::ignore = std::fflush(stdout);
    fail_usage("{} needs your edits, and lists them in [untranslated]:\n  - {}", destination.string(),
               fmt::join(config.edits, "\n  - "));
  }
  return print(fmt::format("\nto see its steps: rhea validate {0}\nto train: rhea {1} --config {0}\n", destination.string(),
                           config.recipe));
}

// A recipe includes its own headers from a folder with its name. Those that the user has already may be edited.
void copy_recipe_headers(const fs::path& source, const fs::path& destination, bool force) {
  const fs::path folder = fs::path(source).replace_extension();
  for (const std::string& name : names_in(folder)) {
    const fs::path copy = destination.parent_path() / folder.filename() / name;
    const bool is_kept = fs::exists(copy) && !force;
    if (!is_kept) {
      write_file_atomically(copy, read_file(folder / name));
    }
    print(fmt::format("{} {}\n", is_kept ? "kept" : "copied", copy.string()));
  }
}

int copy(Arguments& arguments) {
  const bool force = take_flag(arguments, "--force");
  require_count(arguments, 2, kCopyUsage);
  const bool is_recipe = find_recipe(arguments[0]) != nullptr || arguments[0] == "llama" || arguments[0] == "flow";
  const fs::path source = is_recipe ? find_recipe_source(arguments[0]) : find_config(arguments[0]);
  const std::optional<TranslatedConfig> translated = translate_if_foreign(source);
  const fs::path name = translated ? source.filename().replace_extension(".toml") : source.filename();
  fs::path destination = arguments[1];
  if (fs::is_directory(destination)) {
    destination /= name;
  } else if (!destination.has_extension()) {
    destination.replace_extension(name.extension());
  }
  if (fs::exists(destination) && !force) {
    fail_usage("{} already exists; --force replaces it", destination.string());
  }
  if (translated) {
    return write_translation(*translated, source, destination);
  }
  if (is_yaml(source) != is_yaml(destination) && (source.extension() == ".toml" || destination.extension() == ".toml")) {
    fail_usage("{} is no config that Rhea translates, so its copy needs the extension {}", source.string(),
               source.extension().string());
  }
  if (is_recipe) {
    copy_recipe_headers(source, destination, force);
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
