// Answers a rejected command line with the whole command that it probably means. The correction is printed and never run.
//
// Each command that the first words may mean is tried (commands_meant.cpp). Its options and settings are translated one by one
// (settings_meant.cpp), and its other words get their places by what they name (operands_meant.cpp). The recipe then checks the
// result as it checks any command line. The guess that passes, and that leaves out the least, wins.
#pragma once

#include "cli/commands.h"

namespace rhea::cli {

// Returns the lines to show after `error`, or nothing if no repair is known. `typed` lacks the program's name.
std::string correction_of(const Arguments& typed, std::string_view error);

// Returns the commands that an unknown word may stand for, the likeliest first.
Arguments commands_meant(const std::string& word);

}  // namespace rhea::cli
