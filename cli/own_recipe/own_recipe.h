// A recipe that is a file of the user's own: a source, which is built first, or a program, which is started as it is.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace rhea::cli {

// Whether `rhea run NAME` means a file rather than a built-in recipe: a path, or the name of a C++ source.
bool is_recipe_file(const std::string& name);
// Whether that file is a program rather than a source.
bool is_program_file(const std::string& name);

// Returns the same path however the file is named. A link keeps its own folder, where the compiler looks for headers.
std::filesystem::path absolute_recipe_path(const std::string& name);

// The program to start. Throws UsageError if the file is neither a source nor a program.
std::filesystem::path program_of_file(const std::string& name);

// The program that a source compiles to: from the cache if nothing it was made of has changed (program_inputs.h), else built now.
// Of several processes that need the same one, one builds it and the others wait. Throws Error after the compiler's own messages.
std::filesystem::path build_recipe(const std::filesystem::path& source, bool as_library = false);

// Takes each `--recipe FILE` out of the arguments of a command that opens models. Builds the files as libraries, and names those
// to the programs that this one starts (rhea/pretrained/architecture.h).
void take_architectures(std::vector<std::string>& arguments);
// Returns those options again, with absolute paths: " --recipe FILE".
std::string architecture_options();

// Where built programs are cached: $XDG_CACHE_HOME/rhea/recipes, else ~/.cache/rhea/recipes, else a temporary folder of this
// user. Programs in it are executed, so only this user may write to it. Throws Error if there is no such folder.
std::filesystem::path recipe_cache_folder();
// Removes the programs that have not been started for 30 days.
void remove_unused_programs(const std::filesystem::path& cache);

}  // namespace rhea::cli
