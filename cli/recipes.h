// The recipes that come with Rhea and their keys, so that `rhea` checks a configuration before it starts a recipe.
#pragma once

#include "rhea/config/parse.h"

#include <filesystem>
#include <functional>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rhea::cli {

struct Recipe {
  Program program;
  bool trains;  // and calls install_stop_signals(); otherwise it generates text
  // Returns the keys of a new config, which lives as long as they do.
  std::function<std::shared_ptr<KeyTable>()> new_keys;
  // Parses and checks arguments as the recipe does.
  std::function<void(std::span<const std::string> arguments)> check;

  // Returns the help that the arguments ask for, which begins with `usage` if that is given.
  [[nodiscard]] std::string help(std::span<const std::string> arguments, std::string_view usage = {}) const;
};

const std::vector<Recipe>& builtin_recipes();
const Recipe* find_recipe(std::string_view name);  // null if there is none

// Returns the job.recipe of a config file, or the recipe that its keys imply.
std::string recipe_of_config(const std::filesystem::path& config);

// Returns keys_with_known_words() of all recipes.
std::set<std::string> builtin_keys_with_known_words();

// docs/config.md: every key of every recipe.
std::string config_documentation();

}  // namespace rhea::cli
