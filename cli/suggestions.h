// Suggests what a rejected command line may mean. It works from the table of keys, and never runs what it suggests.
#pragma once

#include "cli/commands.h"

namespace rhea::cli {

// Returns the commands that an unknown word may stand for, the likeliest first.
Arguments commands_meant(const std::string& word);

// Prints the command with Rhea's names for its recipe and its settings, if it then passes the checks of `rhea run`. If a program
// reads the outcome, it gets the renamed settings there instead. `typed` lacks the program's name.
void suggest_for(const Arguments& typed);

}  // namespace rhea::cli
