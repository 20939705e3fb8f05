// How the words of a command line belong together.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

// Whether the argument is neither an option nor a setting, so that it may be the value of the one before it.
bool is_plain_word(std::string_view argument);

// Joins the three arguments that the shell makes of "training.steps = 5", wherever they have no other meaning.
std::vector<std::string> join_at_equals(std::span<const std::string> arguments);

}  // namespace rhea
