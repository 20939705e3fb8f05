// job.recipe: the training recipe that a config is for.
#pragma once

#include <filesystem>
#include <string>

namespace rhea {

class KeyTable;

// Returns the file's job.recipe. For a file without that key, infers the recipe from its sections and keys.
std::string recipe_of_config(const std::filesystem::path& config);

// Sets job.recipe to `program` if that is a training recipe. Throws UsageError if the key names an unknown or unrelated one; the
// pre-training recipes accept each other's configs.
void settle_recipe(KeyTable& keys, const std::string& program);

}  // namespace rhea
