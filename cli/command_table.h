// The table of commands, from which the help, the suggestions and the completion are made.
#pragma once

#include "cli/commands.h"

namespace rhea::cli {

std::span<const Command* const> all_commands();
const Command* find_command(std::string_view name);  // null if there is none

// Includes the fine-tuning recipes, which are commands too.
Arguments command_names();

struct CommandOption {
  std::string name;  // with its dashes
  bool takes_value = false;
};

// Returns the options that the command's usage names, and those of `rhea run` if it takes the settings of a recipe.
std::vector<CommandOption> options_of(std::string_view command);

}  // namespace rhea::cli
