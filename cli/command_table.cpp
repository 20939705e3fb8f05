#include "cli/command_table.h"

#include "cli/recipes.h"
#include "rhea/config/finetune_recipes.h"

#include <algorithm>
#include <array>
#include <cctype>

namespace rhea::cli {
namespace {

constexpr std::array kCommands = {&kPretrain, &kFinetune, &kResume, &kEval,   &kGenerate,   &kChat,
                                  &kPredict,  &kServe,    &kExport, &kRun,    &kList,       &kCopy,
                                  &kCat,      &kValidate, &kCheck,  &kDoctor, &kPlot,       &kReport,
                                  &kTrack,    &kTokenize, &kData,   &kDocs,   &kCompletion, &kLighthouse};

// In a usage text, a word in capitals follows an option that takes a value.
void add_options_in(std::string_view usage, std::vector<CommandOption>& options) {
  for (std::size_t start = usage.find("--"); start != std::string_view::npos; start = usage.find("--")) {
    usage.remove_prefix(start);
    const std::string name(usage.substr(0, usage.find_first_not_of("-_abcdefghijklmnopqrstuvwxyz")));
    usage.remove_prefix(name.size());
    if (std::ranges::count(options, name, &CommandOption::name) == 0) {
      const bool takes_value = usage.size() > 1 && usage[0] == ' ' && std::isupper(static_cast<unsigned char>(usage[1])) != 0;
      options.push_back({name, takes_value});
    }
  }
}

}  // namespace

std::span<const Command* const> all_commands() {
  return kCommands;
}

const Command* find_command(std::string_view name) {
  const auto* found = std::ranges::find(kCommands, name, &Command::name);
  return found == kCommands.end() ? nullptr : *found;
}

Arguments command_names() {
  Arguments names;
  for (const Command* command : kCommands) {
    names.emplace_back(command->name);
  }
  for (const FinetuneRecipe& recipe : finetune_recipes().subspan(1)) {
    names.emplace_back(recipe.name);
  }
  return names;
}

std::vector<CommandOption> options_of(std::string_view command) {
  std::vector<CommandOption> options;
  const Command* known = find_command(command);
  if (find_recipe(command) != nullptr || known == &kRun || known == &kResume || known == &kValidate || known == &kData) {
    options = {{"--config", true}, {"--nproc", true}, {"--restarts", true}, {"--verbose", false}};
  }
  if (known != nullptr) {
    add_options_in(known->usage, options);
  }
  return options;
}

}  // namespace rhea::cli
