// job.recipe: the training recipe that a config is for.
#pragma once

#include <filesystem>
#include <string>

namespace rhea {

class KeyTable;
struct ConfigFile;
struct FinetuneRecipe;

// Returns the file's job.recipe, or an empty string.
std::string declared_recipe(const std::filesystem::path& config);
std::string declared_recipe(const ConfigFile& config);

// As in finetune_recipes.h.
const FinetuneRecipe* finetune_recipe_of(const ConfigFile& config);

// Returns whether the file has this "section" or "section.key". The recipe of a file without job.recipe is inferred from these.
// Throws UsageError for a syntax error.
bool config_sets(const std::filesystem::path& config, const std::string& name);

// Sets job.recipe to `program` if that is a training recipe. Throws UsageError if the key names an unknown or unrelated one; the
// pre-training recipes accept each other's configs.
void settle_recipe(KeyTable& keys, const std::string& program);

}  // namespace rhea
