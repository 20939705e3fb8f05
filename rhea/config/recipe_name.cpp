#include "rhea/config/recipe_name.h"

#include "rhea/config/file_readers.h"
#include "rhea/config/finetune_recipes.h"
#include "rhea/config/parse.h"
#include "rhea/config/train_config.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/text.h"

#include <algorithm>
#include <set>
#include <sstream>

namespace rhea {
namespace {

bool is_training_recipe(const std::string& name) {
  return find_finetune_recipe(name) != nullptr || name == "pretrain" || name.starts_with("pretrain_");
}

void require_known_recipe(const std::string& name) {
  if (!name.empty() && !is_training_recipe(name)) {
    fail_usage("job.recipe: there is no training recipe {:?}; rhea ls lists them", name);
  }
}

// Returns "section" and "section.key" for all that a TOML or YAML text sets.
std::set<std::string> names_in_config(std::string text) {
  std::erase_if(text, [](unsigned char c) { return c == 0 || c >= 0x80 || c == '"'; });  // names are ASCII in any encoding
  std::ranges::replace(text, '\r', '\n');
  std::istringstream lines(text);
  std::set<std::string> names;
  std::string section;
  for (std::string line; std::getline(lines, line);) {
    const std::size_t end = std::min(line.find_first_of(":=#]"), line.size());
    std::string name(trimmed(std::string_view(line).substr(0, end), " \t["));
    if (trimmed(line).starts_with('[') || (line[end] == ':' && !line.starts_with(' '))) {
      section = name;
    } else if (!section.empty()) {
      name.insert(0, section + ".");
    }
    names.insert({name, name.substr(0, name.find('.'))});
  }
  return names;
}

}  // namespace

std::string declared_recipe(const std::filesystem::path& config) {
  JobConfig job;
  KeyTable keys = key_table_of(job);
  keys.allow_other_sections();
  try {
    read_config_file(keys, config);
  } catch (const UsageError&) {
    return {};  // the recipe reports it, with all of its keys to suggest from
  }
  require_known_recipe(job.recipe);
  return job.recipe;
}

bool config_sets(const std::filesystem::path& config, const std::string& name) {
  return names_in_config(read_file(config)).contains(name);
}

void settle_recipe(KeyTable& keys, const std::string& program) {
  if (!keys.has_key("job.recipe")) {
    return;
  }
  std::string& recipe = *std::get<std::string*>(keys.require_key("job", "recipe", "").field);
  require_known_recipe(recipe);
  if (!is_training_recipe(program)) {
    return;
  }
  if (!recipe.empty() && find_finetune_recipe(recipe) != find_finetune_recipe(program)) {
    fail_usage("job.recipe = {0}, but this is the {1} recipe: use rhea run {0}", recipe, program);
  }
  recipe = program;
}

}  // namespace rhea
