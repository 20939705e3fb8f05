// The shell command that compiles a user's recipe against this build tree or installation (cmake/recipe_command.cmake).
#pragma once

#include <filesystem>
#include <string>

namespace rhea::cli {

// The full command is `before` SOURCE -o PROGRAM `after`.
struct CompileCommand {
  std::string before, after;
  std::string library;  // the path of librhea.so
  bool is_installed = false;
};

// Throws Error if the command's file is missing or malformed.
CompileCommand read_compile_command();

// Lists the source in compile_commands.json beside it, for editors. If that file is the user's own, logs the command instead.
void add_to_compilation_database(const std::filesystem::path& source);

// Returns the environment variable, unless it is unset or empty.
std::string variable_or(const char* name, const std::string& fallback);

}  // namespace rhea::cli
