#include "cli/recipes.h"

#include "rhea/config/finetune_recipes.h"
#include "rhea/config/generate_config.h"
#include "rhea/config/pretrain_config.h"
#include "rhea/config/recipe_name.h"
#include "rhea/config/serve_config.h"
#include "rhea/ft/config/fault_tolerant_config.h"

#include <algorithm>
#include <string>
#include <vector>

namespace rhea::cli {
namespace {

template <class Config>
bool check_as(const Program& program, std::span<const std::string> arguments) {
  return check_arguments<Config>(program, arguments, [](const Config& config) { check(config); });
}

bool check_finetune_arguments(const Program& program, std::span<const std::string> arguments) {
  const auto config = find_finetune_recipe(program.name)->make_config();
  KeyTable keys = key_table_of(*config);
  if (!parse_arguments(keys, program, arguments)) {
    return false;
  }
  check(*config);
  return true;
}

// Inserts them after the first recipe.
std::vector<Recipe> with_finetune_recipes(std::vector<Recipe> recipes) {
  auto place = recipes.begin();
  for (const FinetuneRecipe& recipe : finetune_recipes()) {
    place = recipes.insert(place + 1, {{std::string(recipe.name), std::string(recipe.summary)}, true, check_finetune_arguments});
  }
  return recipes;
}

// A key as one recipe declares it.
struct DocumentedKey {
  std::string recipe;
  std::string section;
  std::string section_help;
  std::string name;
  std::string default_value;
  std::string accepts;
  std::string help;
};
using DocumentedKeys = std::vector<DocumentedKey>;
using KeyColumn = std::string DocumentedKey::*;

void document_table(const std::string& recipe, const KeyTable& table, DocumentedKeys& documented) {
  for (const SectionHelp& section : table.sections()) {
    for (const Key& key : table.keys()) {
      if (key.section == section.name) {
        documented.push_back({.recipe = recipe,
                              .section = section.name,
                              .section_help = section.help,
                              .name = key.name,
                              .default_value = "`" + key.default_value + "`",
                              .accepts = expectation(key),
                              .help = key.help});
      }
    }
  }
}

template <class Config>
void document_keys(const std::string& recipe, DocumentedKeys& documented) {
  Config config = Config();
  document_table(recipe, key_table_of(config), documented);
}

// Groups the keys by a column, in order of first appearance.
std::vector<DocumentedKeys> group_keys(const DocumentedKeys& keys, KeyColumn column) {
  std::vector<DocumentedKeys> groups;
  for (const DocumentedKey& key : keys) {
    const auto found =
        std::ranges::find_if(groups, [&](const DocumentedKeys& group) { return group.front().*column == key.*column; });
    DocumentedKeys& target = found == groups.end() ? groups.emplace_back() : *found;
    target.push_back(key);
  }
  return groups;
}

std::string recipes_having(const DocumentedKeys& keys) {
  std::string names;
  for (const DocumentedKeys& group : group_keys(keys, &DocumentedKey::recipe)) {
    names += names.empty() ? "" : ", ";
    names += group.front().recipe;
  }
  return names;
}

// Returns the first recipe's value, then each different value with its recipes.
std::string column_variants(const DocumentedKeys& keys, KeyColumn column) {
  std::string text;
  for (const DocumentedKeys& group : group_keys(keys, column)) {
    if (!text.empty()) {
      text += "<br>" + recipes_having(group) + ": ";
    }
    text += group.front().*column;
  }
  return text;
}

std::string section_documentation(const DocumentedKeys& section) {
  const std::string recipes = recipes_having(section);
  std::string text = "\n### [" + section.front().section + "]\n\n" + column_variants(section, &DocumentedKey::section_help);
  text += "\n\nRecipes: " + recipes + "\n\n| key | default | accepts | meaning | only in |\n|---|---|---|---|---|\n";
  for (const DocumentedKeys& key : group_keys(section, &DocumentedKey::name)) {
    text += "| `" + key.front().name + "` | ";
    text += column_variants(key, &DocumentedKey::default_value) + " | ";
    text += column_variants(key, &DocumentedKey::accepts) + " | ";
    text += column_variants(key, &DocumentedKey::help) + " | ";
    const std::string only_in = recipes_having(key);
    text += only_in == recipes ? std::string("|\n") : only_in + " |\n";
  }
  return text;
}

}  // namespace

const std::vector<Recipe>& builtin_recipes() {
  static const std::vector<Recipe> recipes = with_finetune_recipes(
      {{{"pretrain", "pre-train a language model from scratch, or continue pre-training"}, true, check_as<PretrainConfig>},
       {{"pretrain_fault_tolerant", "pre-train with replica groups that may fail and rejoin"},
        true,
        check_as<FaultTolerantConfig>},
       {{"pretrain_torchft", "pre-train as a replica group of a torchft job"}, true, check_as<FaultTolerantConfig>},
       {{"pretrain_diloco", "pre-train with DiLoCo or Local SGD over slow networks"}, true, check_as<DilocoConfig>},
       {{"serve", "serve models over OpenAI's API, with a chat page"}, false, check_as<ServeConfig>},
       {{"eval", "score models on a dataset and compare them"}, false, check_as<EvalConfig>},
       {{"generate", "generate text with a model"}, false, check_as<GenerateConfig>},
       {{"chat", "chat with a model"}, false, check_as<ChatConfig>}});
  return recipes;
}

std::string recipe_of_config(const std::filesystem::path& config) {
  if (std::string declared = declared_recipe(config); !declared.empty()) {
    return declared;
  }
  if (config_sets(config, "task") || config_sets(config, "eval.models")) {
    return "eval";
  }
  if (configures_replica_groups(config)) {
    return configures_diloco(config) ? "pretrain_diloco" : "pretrain_fault_tolerant";
  }
  const FinetuneRecipe* finetune = finetune_recipe_of(config);
  return finetune != nullptr ? std::string(finetune->name) : "pretrain";
}

const Recipe* find_recipe(std::string_view name) {
  const auto& recipes = builtin_recipes();
  const auto is_it = [name](const Recipe& recipe) { return recipe.program.name == name; };
  const auto found = std::find_if(recipes.begin(), recipes.end(), is_it);
  return found == recipes.end() ? nullptr : &*found;
}

std::string config_documentation() {
  DocumentedKeys keys;
  document_keys<PretrainConfig>("pretrain", keys);
  for (const FinetuneRecipe& recipe : finetune_recipes()) {
    const auto config = recipe.make_config();
    document_table(std::string(recipe.name), key_table_of(*config), keys);
  }
  document_keys<FaultTolerantConfig>("pretrain_fault_tolerant", keys);
  document_keys<FaultTolerantConfig>("pretrain_torchft", keys);
  document_keys<DilocoConfig>("pretrain_diloco", keys);
  document_keys<ServeConfig>("serve", keys);
  document_keys<EvalConfig>("eval", keys);
  document_keys<GenerateConfig>("generate", keys);
  document_keys<ChatConfig>("chat", keys);
  std::string text = "# Configuration keys\n\nGenerated by `rhea docs`.\n\n## Recipes\n\n";
  for (const Recipe& recipe : builtin_recipes()) {
    text += "- `" + recipe.program.name + "`: " + recipe.program.summary + "\n";
  }
  text += "\n## Sections\n\nWhere recipes differ, the first line of a cell applies to those that the cell does not name.\n";
  for (const DocumentedKeys& section : group_keys(keys, &DocumentedKey::section)) {
    text += section_documentation(section);
  }
  return text;
}

}  // namespace rhea::cli
