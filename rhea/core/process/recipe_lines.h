// Finds the lines of a user's recipe in the call stack of an error.
#pragma once

#include <span>
#include <string>

namespace rhea {

// Returns "\n  at mine.cpp:12" for each frame in the folder of the file that `rhea run` compiled, innermost first. Returns
// nothing in other programs, or without binutils' addr2line.
std::string recipe_lines(std::span<void* const> stack);

// Does the same for a backtrace that libtorch has printed.
std::string recipe_lines(const std::string& backtrace);

}  // namespace rhea
