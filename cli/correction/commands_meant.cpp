// Which command the first words of a line mean.
#include "cli/correction/correction.h"
#include "cli/correction/guess.h"
#include "cli/operands.h"
#include "cli/own_recipe/own_recipe.h"
#include "cli/training_config.h"
#include "rhea/core/did_you_mean.h"
#include "rhea/core/error.h"
#include "rhea/core/text.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <sstream>

namespace rhea::cli {
namespace {

struct OtherCommandNames {
  std::string_view command;
  std::string_view names;
};

// What TRL, torchtune, axolotl, mlx-lm, Ollama and llama.cpp call the commands. A name may stand for several.
constexpr auto kOtherCommandNames = std::to_array<OtherCommandNames>({
    {"dpo", "orpo"},
    {"distill", "distillation gkd kd"},
    {"finetune", "fine_tune finetuning fit ft lora qlora sft train training tune"},
    {"pretrain", "fit pre_train train training"},
    {"classifier", "classify"},
    {"resume", "continue"},
    {"eval", "bench benchmark compare evaluate perplexity score test"},
    {"chat", "ask cli download infer inference pull talk"},
    {"predict", "apply batch classify infer inference"},
    {"generate", "complete gen sample"},
    {"serve", "api server"},
    {"export", "convert create fuse merge quantize save"},
    {"ls", "configs list recipes"},
    {"cp", "copy"},
    {"cat", "show"},
    {"validate", "check dry_run estimate"},
    {"doctor", "env info"},
    {"tokenize", "encode"},
    {"data", "inspect preprocess"},
    {"completion", "completions"},
});

// What a part of another program's command says besides the command.
constexpr auto kMethodNames = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"dora", "adapter.kind=dora"},
    {"full", "adapter.kind=none"},
    {"orpo", "dpo.loss=orpo"},
    {"qlora", "model.quantize=q4_0"},
});

Arguments parts_of(std::string name) {
  std::ranges::replace(name, '_', ' ');
  std::ranges::replace(name, '.', ' ');
  std::istringstream parts(name);
  return {std::istream_iterator<std::string>(parts), {}};
}

void add_methods(const std::string& command, Arguments& words) {
  const Arguments parts = parts_of(plain_name(command));
  for (const auto& [name, setting] : kMethodNames) {
    if (std::ranges::count(parts, name) > 0 && !sets_key(words, setting.substr(0, setting.find('=')))) {
      words.emplace_back(setting);
    }
  }
  const auto gives_type = [](const std::string& word) { return looks_like_type(word.substr(word.find('=') + 1)); };
  if (std::ranges::count(parts, "quantize") == 0 || std::ranges::any_of(words, gives_type)) {
    return;
  }
  if (words.size() == 1) {
    words.insert(words.end(), {"--type", "Q8_0"});
  } else {
    words.emplace_back("--help");  // any further word may ask for another type
  }
}

Arguments commands_called(const std::string& name) {
  if (std::ranges::count(command_names(), name) > 0 || find_recipe(name) != nullptr) {
    return {name};
  }
  Arguments commands;
  for (const OtherCommandNames& other : kOtherCommandNames) {
    if (is_among(name, other.names)) {
      commands.emplace_back(other.command);
    }
  }
  return commands;
}

// In merge-lora, llama-server and lora_dpo_single_device, the part that says more than "train" names the command.
Arguments commands_in_parts(const std::string& name) {
  Arguments commands;
  for (const std::string& part : parts_of(name)) {
    if (const Arguments called = commands_called(part); !called.empty() && (commands.empty() || commands[0] == "finetune")) {
      commands = called;
    }
  }
  return commands;
}

bool has_key_of(const Recipe& recipe, const std::string& name) {
  bool has_it = false;
  recipe.with_keys([&](KeyTable& keys) {
    has_it = keys.has_key(name);
    return false;
  });
  return has_it;
}

// Returns the recipe that the configs and the keys among the words are for, if any of them speaks against `typed`.
const Recipe* implied_recipe(const Arguments& words, const Recipe& typed) {
  Arguments configs = words;
  std::erase_if(configs, [](const std::string& word) { return !names_config(word); });
  const Recipe* implied = nullptr;
  try {
    implied = find_recipe(recipe_of_settings(configs, words));
  } catch (const UsageError&) {
    return nullptr;  // the check of the guess says what is wrong with the file
  }
  const bool has_model = !words.empty() && names_model(words[0]);
  if (implied == nullptr || implied == &typed || (has_model && !has_key_of(*implied, "model.path"))) {
    return nullptr;
  }
  const auto is_only_there = [&](const std::string& word) {
    const std::string name = word.substr(0, word.find('='));
    return name == "job.recipe" || (has_key_of(*implied, name) && !has_key_of(typed, name));
  };
  const bool has_other_config = !configs.empty() && recipe_of_settings(configs, {}) != typed.program.name;
  return has_other_config || std::ranges::any_of(words, is_only_there) ? implied : nullptr;
}

Guess guess_of(const std::string& command, const Arguments& words, bool is_repaired) {
  Guess guess{
      .head = {command}, .unread = {words.begin(), words.end()}, .recipe = find_recipe(command), .is_repaired = is_repaired};
  if (std::ranges::count(command_names(), command) == 0) {
    guess.head.insert(guess.head.begin(), "run");
  }
  if (command == "resume" && !words.empty() && run_folder_of(std::filesystem::path(words[0]) / "config.toml")) {
    guess.head.push_back(words[0]);
    guess.unread.pop_front();
    guess.recipe = find_recipe(recipe_of_config(std::filesystem::path(words[0]) / "config.toml"));
  }
  return guess;
}

// A command that has no use for a model and data may be confused with one that has.
void prefer_sibling(Arguments& commands, const Arguments& words) {
  if (commands.empty() || words.size() < 2 || !names_model(words[0]) || !names_data(words[1])) {
    return;
  }
  if (commands == Arguments{"pretrain"}) {
    commands = {"finetune"};
  } else if (is_among(commands.front(), "chat generate")) {
    commands = {"predict"};
  }
}

// Without a command, a model alone is one to chat with, as in `ollama run`.
std::vector<Guess> guesses_for_line(Arguments words, bool is_repaired) {
  if (words.size() > 1 && words[0] == "run" && find_recipe(words[1]) != nullptr) {  // after `rhea validate`
    words.erase(words.begin());
    is_repaired = true;
  }
  const std::string first = words.front();
  Arguments commands = {"finetune", "pretrain"};
  if (names_model(first) && (first == "run" || commands_called(first).empty())) {
    commands = {"chat", "finetune"};
  } else if (!is_dashed(first) && first.find('=') == std::string::npos && !names_config(first)) {
    commands = commands_meant(first);
    words.erase(words.begin());
    prefer_sibling(commands, words);
    add_methods(first, words);
  }
  std::vector<Guess> guesses;
  for (const std::string& command : commands) {
    guesses.push_back(guess_of(command, words, is_repaired || command != first));
  }
  if (!guesses.empty() && guesses[0].recipe != nullptr && guesses[0].recipe->trains && commands[0] != "resume") {
    if (const Recipe* implied = implied_recipe(words, *guesses[0].recipe)) {
      guesses.insert(guesses.begin(), guess_of(implied->program.name, words, true));
    }
  }
  return guesses;
}

// `rhea validate` and `rhea data inspect` precede a training command, or a config or settings that imply one.
std::vector<Guess> guesses_after(const Arguments& prefix, const Arguments& words, bool is_repaired) {
  std::vector<Guess> guesses = guesses_for_line(words.empty() ? Arguments{"finetune"} : words, false);
  std::erase_if(guesses, [](const Guess& guess) { return guess.recipe == nullptr || !guess.recipe->trains; });
  const bool implies_recipe =
      words.empty() || is_dashed(words[0]) || words[0].find('=') != std::string::npos || names_config(words[0]);
  for (Guess& guess : guesses) {
    guess.head = prefix;
    guess.head.push_back(guess.recipe->program.name);
    guess.is_repaired = is_repaired || (guess.is_repaired && !implies_recipe);
  }
  return guesses;
}

// torchrun and `tune run` take their options before the program.
void move_command_to_front(Arguments& words) {
  const auto place =
      std::ranges::find_if(words, [](const std::string& word) { return !is_dashed(word) && !parse_number<int>(word); });
  if (place != words.end() && !names_config(*place) && !names_model(*place) && !commands_meant(*place).empty()) {
    std::rotate(words.begin(), place, std::next(place));
  }
}

// Only a recipe of one's own knows its keys.
bool is_own_recipe(const std::string& word) {
  return is_recipe_file(word) && std::filesystem::is_regular_file(word) && !names_config(word) && !word.ends_with(".gguf");
}

bool asks_for_dry_run(const std::string& word) {
  return is_dashed(word) && is_among(plain_name(word), "__dry_run __dryrun __check __validate");
}

}  // namespace

Arguments commands_meant(const std::string& word) {
  const std::string name = plain_name(word);
  if (Arguments called = commands_called(name); !called.empty()) {
    return called;
  }
  Arguments names = command_names();
  for (const Recipe& recipe : builtin_recipes()) {
    names.push_back(recipe.program.name);
  }
  if (const std::string typo = typo_of(name, names); !typo.empty()) {
    return {typo};
  }
  if (Arguments in_parts = commands_in_parts(name); !in_parts.empty() && !names_data(word)) {
    return in_parts;
  }
  const std::string other = typo_of(name, {"evaluate", "train"});
  return other.empty() ? Arguments() : commands_called(other);
}

std::vector<Guess> guess_commands(const Arguments& typed) {
  Arguments words = typed;
  const bool is_dry_run = std::erase_if(words, asks_for_dry_run) > 0;
  if (words.size() > 1 && words[0] == "help") {
    words = {words[1], "--help"};
  }
  const bool follows_run = words.size() > 1 && words[0] == "run";
  if (follows_run) {
    words.erase(words.begin());
  }
  move_command_to_front(words);
  if (words.empty() || is_own_recipe(words[0])) {
    return {};
  }
  const Arguments commands = commands_meant(words[0]);
  Arguments rest(words.begin() + 1, words.end());
  if (commands == Arguments{"validate"}) {
    return guesses_after({"validate"}, rest, is_dry_run || typed[0] != "validate");
  }
  if (commands == Arguments{"data"}) {
    const bool has_verb = !rest.empty() && commands_meant(rest[0]) == commands;
    const bool is_repaired = !has_verb || typed[0] != "data" || rest[0] != "inspect";
    return guesses_after({"data", "inspect"}, Arguments(rest.begin() + (has_verb ? 1 : 0), rest.end()), is_repaired);
  }
  if (is_dry_run) {
    return guesses_after({"validate"}, words, true);
  }
  std::vector<Guess> guesses = guesses_for_line(words, !follows_run && is_dashed(typed[0]));
  if (follows_run && is_dashed(words[0]) && std::ranges::count(words, "--config") > 0) {  // the config names the recipe
    for (Guess& guess : guesses) {
      guess.is_repaired = false;
    }
  }
  return guesses;
}

}  // namespace rhea::cli
