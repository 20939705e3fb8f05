// job.recipe: the training recipe that a config is for.
#pragma once

#include <filesystem>
#include <string>

namespace rhea {

class KeyTable;
struct ConfigFile;

// Returns the file's job.recipe, or an empty string.
std::string declared_recipe(const std::filesystem::path& config);
std::string declared_recipe(const ConfigFile& config);

// Sets job.recipe to `program` if that is a training recipe. Throws UsageError if the key names an unknown or unrelated one; the
// pre-training recipes accept each other's configs.
void settle_recipe(KeyTable& keys, const std::string& program);

}  // namespace rhea
