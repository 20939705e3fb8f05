// The source of a recipe with the user's own headers: what replicas and a resume compare, and what a run keeps.
//
// `rhea run` appends them to the program that it builds, so a program knows what it was made of whatever is edited later.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

// Beside kRecipeSourceName, if the recipe has headers. It has the text of recipe_files_text().
inline constexpr const char* kRecipeFilesName = "recipe_files.txt";

struct RecipeFile {
  std::filesystem::path path;  // absolute, where it was compiled
  std::string text;
};

// The source comes first, and then its headers in the order in which the compiler read them.
using RecipeFiles = std::vector<RecipeFile>;

// Covers the texts, but not the paths.
std::uint64_t hash_recipe_files(const RecipeFiles& files);

// Each file is a line "BYTES PATH", followed by its bytes and a line break.
std::string recipe_files_text(const RecipeFiles& files);
// Reads kRecipeFilesName in a run or a checkpoint. Returns none if it is missing, and throws Error if it is corrupt.
RecipeFiles read_recipe_files(const std::filesystem::path& folder);

void append_recipe_files(const std::filesystem::path& program, const RecipeFiles& files);
// Returns what was appended to a program, or the installed source of a built-in recipe. Of any other program it returns none.
RecipeFiles recipe_files_of(const std::filesystem::path& program);
RecipeFiles own_recipe_files();  // of this process

// Writes the files below a folder, each under its whole path, so that they include each other as before. Files that exist stay
// as they are. Returns the path of the source.
std::filesystem::path unpack_recipe_files(const RecipeFiles& files, const std::filesystem::path& folder);

// Identifies the running recipe: by the source and headers that `rhea run` compiled, as built in, or else by its program.
std::string recipe_identity();

}  // namespace rhea
