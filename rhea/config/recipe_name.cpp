#include "rhea/config/recipe_name.h"

#include "rhea/config/file_readers.h"
#include "rhea/config/parse.h"
#include "rhea/config/train_config.h"
#include "rhea/core/did_you_mean.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/text.h"

#include <algorithm>
#include <set>
#include <sstream>

namespace rhea {
namespace {

std::vector<std::string> training_recipes() {
  return {"pretrain", "finetune", "pretrain_fault_tolerant", "pretrain_diloco", "pretrain_torchft"};
}

void require_known_recipe(const std::string& name) {
  if (!name.empty() && std::ranges::count(training_recipes(), name) == 0) {
    fail_usage("job.recipe: there is no training recipe {:?}{}", name, did_you_mean(name, training_recipes()));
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

std::string declared_recipe(const std::filesystem::path& config) {
  JobConfig job;
  KeyTable keys = key_table_of(job);
  keys.allow_other_sections();
  try {
    read_config_file(keys, config);
  } catch (const UsageError&) {
    return {};  // the recipe reports it, with all of its keys to suggest from
  }
  return job.recipe;
}

}  // namespace

std::string recipe_of_config(const std::filesystem::path& config) {
  if (std::string declared = declared_recipe(config); !declared.empty()) {
    require_known_recipe(declared);
    return declared;
  }
  const std::set<std::string> names = names_in_config(read_file(config));
  if (names.contains("adapter") || names.contains("model.path")) {
    return "finetune";
  }
  if (names.contains("fault_tolerance.sync_steps")) {
    return "pretrain_diloco";
  }
  return names.contains("fault_tolerance") ? "pretrain_fault_tolerant" : "pretrain";
}

void settle_recipe(KeyTable& keys, const std::string& program) {
  if (!keys.has_key("job.recipe")) {
    return;
  }
  std::string& recipe = *std::get<std::string*>(keys.require_key("job", "recipe", "").field);
  require_known_recipe(recipe);
  if (std::ranges::count(training_recipes(), program) == 0) {
    return;
  }
  if (!recipe.empty() && (recipe == "finetune") != (program == "finetune")) {
    fail_usage("job.recipe = {0}, but this is the {1} recipe: use rhea run {0}", recipe, program);
  }
  recipe = program;
}

}  // namespace rhea
