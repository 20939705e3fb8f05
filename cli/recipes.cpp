#include "cli/recipes.h"

#include "cli/training_config.h"

#include "rhea/config/child_keys.h"
#include "rhea/config/finetune_recipes.h"
#include "rhea/config/free_text.h"
#include "rhea/config/generate_config.h"
#include "rhea/config/help/help.h"
#include "rhea/config/pretrain_config.h"
#include "rhea/config/recipe_name.h"
#include "rhea/config/recipes/predict_config.h"
#include "rhea/config/serve_config.h"
#include "rhea/ft/config/finetune_replica_config.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace rhea::cli {
namespace {

template <class MakeConfig>
Recipe recipe_with(const Program& program, MakeConfig make_config) {
  using Config = typename decltype(make_config())::element_type;
  struct ConfigWithKeys {
    std::unique_ptr<Config> config;
    KeyTable keys;
  };
  const auto new_keys = [make_config] {
    const auto owner = std::make_shared<ConfigWithKeys>();
    owner->config = make_config();
    owner->config->declare(owner->keys);
    return std::shared_ptr<KeyTable>(owner, &owner->keys);
  };
  const auto check_arguments = [program, make_config](std::span<const std::string> arguments) {
    const auto config = make_config();
    if (KeyTable keys = key_table_of(*config); parse_arguments(keys, program, arguments)) {
      check(*config);
    }
  };
  return {.program = program, .trains = std::is_base_of_v<TrainConfig, Config>, .new_keys = new_keys, .check = check_arguments};
}

template <class Config>
Recipe recipe_of(const char* name, const char* summary) {
  return recipe_with({name, summary}, [] { return std::make_unique<Config>(); });
}

// Inserts them after the first recipe.
std::vector<Recipe> with_finetune_recipes(std::vector<Recipe> recipes) {
  auto place = recipes.begin();
  for (const FinetuneRecipe& recipe : finetune_recipes()) {
    place = recipes.insert(place + 1, recipe_with({std::string(recipe.name), std::string(recipe.summary)}, recipe.make_config));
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
                              .default_value = "`" + key.default_value + "`" + key.default_note,
                              .accepts = expectation(key),
                              .help = key.help});
      }
    }
  }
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

// Replaces the members by the family's name, if all of them are there.
void name_family(std::vector<std::string>& names, const std::string& family, const std::set<std::string>& members) {
  const auto is_member = [&members](const std::string& name) { return members.contains(name); };
  if (std::ranges::count_if(names, is_member) == std::ssize(members)) {
    *std::ranges::find_if(names, is_member) = family;
    std::erase_if(names, [&](const std::string& name) { return name != family && is_member(name); });
  }
}

std::string recipes_having(const DocumentedKeys& keys) {
  std::vector<std::string> names;
  for (const DocumentedKeys& group : group_keys(keys, &DocumentedKey::recipe)) {
    names.push_back(group.front().recipe);
  }
  name_family(names, "pretrain", {"pretrain", "pretrain_fault_tolerant", "pretrain_torchft"});
  name_family(names, "pretrain", {"pretrain", "pretrain_diloco"});
  for (const FinetuneRecipe& recipe : finetune_recipes()) {
    const std::string name(recipe.name);
    name_family(names, name, {name, name + "_fault_tolerant"});
  }
  name_family(names, "fine-tuning", {"finetune", "dpo", "distill", "grpo"});
  name_family(names, "training", {"pretrain", "fine-tuning"});
  return fmt::format("{}", fmt::join(names, ", "));
}

// Returns the first recipe's value, then each different value with its recipes. Of one that only adds sentences, it has those.
std::string column_variants(const DocumentedKeys& keys, KeyColumn column) {
  std::string text;
  for (const DocumentedKeys& group : group_keys(keys, column)) {
    const std::string& value = group.front().*column;
    if (text.empty()) {
      text = value;
    } else if (const std::string first = keys.front().*column + ". "; value.starts_with(first)) {
      text += "<br>" + value.substr(first.size());
    } else {
      text += "<br>" + recipes_having(group) + ": " + value;
    }
  }
  return text;
}

std::string section_documentation(const DocumentedKeys& section) {
  const std::string recipes = recipes_having(section);
  std::string text = "\n### [" + section.front().section + "]\n\n" + column_variants(section, &DocumentedKey::section_help);
  text += "\n\nRecipes: " + recipes + "\n\n| key | default | accepts | meaning | only in |\n|---|---|---|---|---|\n";
  for (const DocumentedKeys& key : group_keys(section, &DocumentedKey::name)) {
    text += "| `" + key.front().section + "." + key.front().name + "` | ";
    text += column_variants(key, &DocumentedKey::default_value) + " | ";
    text += column_variants(key, &DocumentedKey::accepts) + " | ";
    text += column_variants(key, &DocumentedKey::help) + " | ";
    const std::string only_in = recipes_having(key);
    text += only_in == recipes ? std::string("|\n") : only_in + " |\n";
  }
  return text;
}

std::string child_run_documentation() {
  std::map<std::string_view, std::set<std::string>> keys_by_note;
  for (const Recipe& recipe : builtin_recipes()) {
    const auto table = recipe.new_keys();
    for (const Key& key : table->keys()) {
      keys_by_note[child_run_note(*table, key)].insert(key.full_name());
    }
  }
  keys_by_note.erase("");
  std::string text =
      "\n## What a child run inherits\n\nA child run starts from the weights of another run, or has it as its teacher. It "
      "inherits\n"
      "only keys that are not given, and has its own value of every key that is not listed.\n\n| rule | keys |\n|---|---|\n";
  for (const auto& [note, names] : keys_by_note) {
    text += fmt::format("| {} | `{}` |\n", note, fmt::join(names, "`, `"));
  }
  return text;
}

}  // namespace

const std::vector<Recipe>& builtin_recipes() {
  static const std::vector<Recipe> recipes = with_finetune_recipes({
      recipe_of<PretrainConfig>("pretrain", "pre-train a language model from scratch, or continue pre-training"),
      recipe_of<FinetuneReplicaConfig>("finetune_fault_tolerant", "fine-tune with replicas that may fail and rejoin"),
      recipe_of<DpoReplicaConfig>("dpo_fault_tolerant", "DPO with replicas that may fail and rejoin"),
      recipe_of<DistillReplicaConfig>("distill_fault_tolerant", "distillation with replicas that may fail and rejoin"),
      recipe_of<GrpoReplicaConfig>("grpo_fault_tolerant", "GRPO with replicas that may fail and rejoin"),
      recipe_of<FaultTolerantConfig>("pretrain_fault_tolerant", "pre-train with replica groups that may fail and rejoin"),
      recipe_of<FaultTolerantConfig>("pretrain_torchft", "pre-train as a replica group of a torchft job"),
      recipe_of<DilocoConfig>("pretrain_diloco", "pre-train with DiLoCo or Local SGD over slow networks"),
      recipe_of<ServeConfig>("serve", "serve models over OpenAI's API, with a chat page"),
      recipe_of<EvalConfig>("eval", "score models on a dataset and compare them"),
      recipe_of<GenerateConfig>("generate", "generate text with a model"),
      recipe_of<ChatConfig>("chat", "chat with a model"),
      recipe_of<PredictConfig>("predict", "apply a model to a file"),
  });
  return recipes;
}

std::set<std::string> builtin_keys_with_known_words() {
  std::set<std::string> names;
  for (const Recipe& recipe : builtin_recipes()) {
    names.merge(keys_with_known_words(*recipe.new_keys()));
  }
  return names;
}

std::string Recipe::help(std::span<const std::string> arguments, std::string_view usage) const {
  std::vector<std::string_view> subjects = {program.name};
  const bool has_replicas = program.name.ends_with("_fault_tolerant");
  const bool finetunes_on_replicas = has_replicas && !program.name.starts_with("pretrain");
  if (has_replicas) {
    subjects.emplace_back("synchronous replicas");
  }
  if (finetunes_on_replicas) {
    subjects.emplace_back("fine-tuning on replicas");
  }
  const HelpOptions options{.usage = usage,
                            .own_rules = rules_of_recipes(subjects, replica_rules()),
                            .has_one_process = finetunes_on_replicas || program.name == "pretrain_torchft"};
  return requested_help(*new_keys(), program, arguments, options);
}

std::string recipe_of_config(const std::filesystem::path& config) {
  return recipe_of_settings(std::vector{config.string()}, {});
}

const Recipe* find_recipe(std::string_view name) {
  const auto& recipes = builtin_recipes();
  const auto is_it = [name](const Recipe& recipe) { return recipe.program.name == name; };
  const auto found = std::find_if(recipes.begin(), recipes.end(), is_it);
  return found == recipes.end() ? nullptr : &*found;
}

std::string config_documentation() {
  DocumentedKeys keys;
  for (const Recipe& recipe : builtin_recipes()) {
    document_table(recipe.program.name, applicable_keys(*recipe.new_keys()), keys);
  }
  std::string text = "# Config key reference\n\nGenerated by `rhea docs`.\n\n## Recipes\n\n";
  for (const Recipe& recipe : builtin_recipes()) {
    text += "- `" + recipe.program.name + "`: " + recipe.program.summary + "\n";
  }
  text +=
      "\n## Sections\n\nWhere recipes differ, the first line of a cell applies to those that the cell does not name.\n"
      "\"Fine-tuning\" stands for finetune, dpo, distill and grpo, and \"training\" for those and pretrain. The fault-tolerant\n"
      "recipes count as their plain recipes unless they are named. `rhea run RECIPE --help-all` lists the keys of one recipe.\n";
  for (const DocumentedKeys& section : group_keys(keys, &DocumentedKey::section)) {
    text += section_documentation(section);
  }
  text += child_run_documentation();
  text += "\n## What cannot be combined\n\n| setting or recipe | cannot be used with | note |\n|---|---|---|\n";
  return text + rules_markdown(training_rules()) + rules_markdown(replica_rules());
}

}  // namespace rhea::cli
