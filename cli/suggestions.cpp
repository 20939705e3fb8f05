#include "cli/suggestions.h"

#include "cli/command_table.h"
#include "cli/run.h"
#include "rhea/config/argument_words.h"
#include "rhea/config/other_trainers.h"
#include "rhea/core/did_you_mean.h"
#include "rhea/core/error.h"
#include "rhea/core/json_text.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/printable.h"
#include "rhea/core/secrets.h"
#include "rhea/core/shell_word.h"
#include "rhea/data/files/find_sources.h"
#include "rhea/hub/hub.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <optional>

namespace rhea::cli {
namespace {

struct OtherCommandNames {
  std::string_view command;
  std::string_view names;  // separated by spaces
};

// What TRL, torchtune, axolotl, mlx-lm, Ollama and llama.cpp call the commands. A name may stand for several.
constexpr auto kOtherCommandNames = std::to_array<OtherCommandNames>({
    {"distill", "distillation gkd kd"},
    {"finetune", "fine_tune finetuning fit ft lora sft train training tune"},
    {"pretrain", "fit pre_train train training"},
    {"classifier", "classify"},
    {"resume", "continue"},
    {"eval", "bench benchmark compare evaluate perplexity score test"},
    {"chat", "ask cli download infer inference pull talk"},
    {"predict", "apply batch classify infer inference"},
    {"generate", "complete gen sample"},
    {"serve", "api server"},
    {"export", "convert create fuse merge merge_lora quantize save"},
    {"ls", "configs list recipes"},
    {"cp", "copy"},
    {"cat", "show"},
    {"validate", "check dry_run estimate"},
    {"doctor", "env info"},
    {"tokenize", "encode"},
    {"data", "inspect preprocess"},
});

std::string plain_name(std::string name) {
  std::ranges::replace(name, '-', '_');
  return lower_case(name);
}

// Returns the only candidate that is at most one slip of the fingers away, or nothing.
std::string typo_of(const std::string& name, const Arguments& candidates) {
  Arguments near = nearest_names(name, candidates);
  std::erase_if(near, [&name](const std::string& each) { return edit_distance(name, each) > 1; });
  return near.size() == 1 ? near.front() : "";
}

// Returns the key that a name stands for. Nothing if there is none, or if that is in doubt.
std::string key_meant(const KeyTable& keys, const std::string& name) {
  Arguments named = keys.keys_named(name);
  if (keys.train_config() != nullptr) {  // "limit" means the training data, and "steps" the training steps
    std::erase_if(named, [](const std::string& key) { return key.starts_with("eval."); });
    if (std::ranges::count(named, "training." + name) > 0) {
      return "training." + name;
    }
  }
  if (named.size() == 1) {
    return named.front();
  }
  Arguments all;
  for (const Key& key : keys.keys()) {
    all.push_back(key.full_name());
  }
  return typo_of(name, all);
}

// Returns the value for `key` that the typed name and value stand for, or nothing if the name means something else here.
std::optional<std::string> value_meant(const Key& key, const std::string& name, const std::optional<std::string>& value) {
  for (const ForeignNames* foreign : find_foreign_names(name)) {
    if (foreign->key() == key.full_name() && !foreign->setting.ends_with('=')) {
      const std::size_t equals = foreign->setting.find('=');
      const bool is_on = equals != std::string_view::npos && lower_case(value.value_or("true")) == "true";
      return is_on ? std::optional(std::string(foreign->setting.substr(equals + 1))) : std::nullopt;
    }
  }
  return !value && std::holds_alternative<bool*>(key.field) ? "true" : value;
}

// Sets the key that the name stands for, and returns KEY=VALUE. Nothing if there is none, or if it rejects the value.
std::string set_key_meant(KeyTable& keys, const std::string& name, const std::optional<std::string>& typed_value) {
  const std::string meant = key_meant(keys, name);
  if (meant.empty() || keys.is_given(meant)) {  // a second value would replace the first
    return {};
  }
  Key& key = keys.require_key(meant.substr(0, meant.find('.')), meant.substr(meant.find('.') + 1), "");
  const std::optional<std::string> value = value_meant(key, name, typed_value);
  if (!value) {
    return {};
  }
  try {
    key.set_from_text(*value, "");
    return meant + "=" + *value;
  } catch (const UsageError&) {
    key.is_given = false;
    return {};
  }
}

// Whether it is a known option or key whose value is the next word.
bool awaits_value(const KeyTable& keys, const std::string& word) {
  const auto is_key = [&word](const Key& key) {
    return word == "--" + key.full_name() && !std::holds_alternative<bool*>(key.field);
  };
  const auto is_option = [&word](const CommandOption& option) { return word == option.name && option.takes_value; };
  return std::ranges::any_of(keys.keys(), is_key) || std::ranges::any_of(options_of("run"), is_option);
}

// Returns the words with Rhea's keys for the names that the recipe lacks. It sets those keys, and no others.
Arguments rename_settings(KeyTable& keys, const Arguments& words) {
  const std::vector<CommandOption> options = options_of("run");
  Arguments renamed;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::string& word = words[i];
    const std::size_t equals = word.find('=');
    const std::size_t dashes = word.starts_with("--") ? 2 : 0;
    const std::string name = word.substr(0, equals).substr(dashes);
    const bool is_known = keys.has_key(name) || std::ranges::count(options, "--" + name, &CommandOption::name) > 0;
    if (is_known || is_plain_word(word) || (i > 0 && awaits_value(keys, words[i - 1]))) {
      renamed.push_back(word);
      continue;
    }
    std::optional<std::string> value;
    if (equals != std::string::npos) {
      value = word.substr(equals + 1);
    } else if (i + 1 < words.size() && is_plain_word(words[i + 1])) {
      value = words[++i];
    }
    const std::string setting = set_key_meant(keys, plain_name(name), value);
    renamed.push_back(setting.empty() ? word : setting);  // which the recipe will reject again
  }
  return renamed;
}

// The recipe would look for them only after it has started.
bool names_missing_input(const Key& key) {
  if (key.full_name() == "model.path" || key.full_name() == "distill.teacher") {
    const std::string& model = *std::get<std::string*>(key.field);
    return !model.empty() && !std::filesystem::exists(model) && !looks_like_hub_name(model);
  }
  const auto is_missing = [](const std::string& path) {
    return !path.empty() && !is_hub_dataset(path) && local_files_of(std::span(&path, 1)).empty();
  };
  const bool is_data = key.full_name() == "dataset.path" || key.full_name() == "validation.path";
  return is_data && std::ranges::any_of(*std::get<Arguments*>(key.field), is_missing);
}

bool is_accepted(const Recipe& recipe, Arguments arguments) {
  try {
    take_launch_counts(arguments);
    prepare_settings(recipe, arguments);
    const auto keys = recipe.new_keys();
    return parse_arguments(*keys, recipe.program, arguments) && std::ranges::none_of(keys->keys(), names_missing_input);
  } catch (const std::exception&) {
    return false;
  }
}

// Returns whether it has printed the command. `head` names the recipe.
bool print_if_accepted(const Recipe& recipe, const Arguments& head, const Arguments& words, const Arguments& typed) {
  const Arguments settings = rename_settings(*recipe.new_keys(), words);
  Arguments command = head;
  command.insert(command.end(), settings.begin(), settings.end());
  if (command == typed || !is_accepted(recipe, settings)) {
    return false;
  }
  std::string line = "rhea";
  for (const std::string& word : command) {
    line += " " + shell_word(word);
  }
  std::fputs(fmt::format("Try:\n  {}\n", without_credentials(printable(line))).c_str(), stderr);
  return true;
}

void append_to_outcome(const char* file, const Recipe& recipe, const Arguments& words) {
  nlohmann::ordered_json settings;
  const auto keys = recipe.new_keys();
  rename_settings(*keys, words);
  for (const Key& key : keys->keys()) {
    if (key.is_given) {
      std::visit([&](const auto* value) { settings[key.full_name()] = *value; }, key.field);
    }
  }
  if (!settings.empty()) {
    const nlohmann::ordered_json event = {{"event", "suggestion"}, {"settings", settings}};
    std::ofstream(file, std::ios::app) << without_credentials(dump_json(event, kNoIndent, InvalidUtf8::kReplace)) + "\n";
  }
}

}  // namespace

Arguments commands_meant(const std::string& word) {
  const std::string name = plain_name(word);
  Arguments commands;
  for (const OtherCommandNames& other : kOtherCommandNames) {
    if (fmt::format(" {} ", other.names).find(" " + name + " ") != std::string::npos) {
      commands.emplace_back(other.command);
    }
  }
  const std::string typo = typo_of(name, command_names());
  return commands.empty() && !typo.empty() ? Arguments{typo} : commands;
}

void suggest_for(const Arguments& typed) {
  const Arguments joined = join_at_equals(typed);
  if (joined.size() < 2 || asks_for_help(joined)) {
    return;
  }
  const bool follows_run = joined[0] == "run";
  const std::string& name = joined[follows_run ? 1 : 0];
  const Arguments words(joined.begin() + (follows_run ? 2 : 1), joined.end());
  const bool is_known = find_recipe(name) != nullptr || find_command(name) != nullptr;
  for (const std::string& meant : is_known ? Arguments{name} : commands_meant(name)) {
    const Recipe* recipe = find_recipe(meant);
    if (recipe == nullptr || (!recipe->trains && !follows_run)) {  // rhea eval and its like have operands of their own
      continue;
    }
    if (const char* file = std::getenv("RHEA_OUTCOME_FILE")) {
      append_to_outcome(file, *recipe, words);
      return;
    }
    const bool needs_run = follows_run || std::ranges::count(command_names(), meant) == 0;
    if (print_if_accepted(*recipe, needs_run ? Arguments{"run", meant} : Arguments{meant}, words, joined)) {
      return;
    }
  }
}

}  // namespace rhea::cli
