// What is installed with Rhea: programs and recipes; the configurations are in rhea/config/shipped_files.h.
#pragma once

#include "rhea/config/shipped_files.h"

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

namespace rhea::cli {

// The folder of this program.
std::filesystem::path program_folder();
// "rhea-NAME" in the same folder. Throws Error if it was not built.
std::filesystem::path sibling_program(std::string_view name);
// Removes the folders with another libtorch from LD_LIBRARY_PATH, where they would win over the programs' own. NVIDIA's
// containers have one there. The folder of RHEA_TORCH_DIR stays.
void hide_other_libtorch();
// Replaces this process. Throws Error if the program cannot be started.
[[noreturn]] void exec_program(const std::filesystem::path& program, const std::vector<std::string>& arguments);

// The source of a built-in recipe. Throws Error if it is missing.
std::filesystem::path find_recipe_source(std::string_view name);

}  // namespace rhea::cli
