// The key and the value that a misspelled or foreign setting stands for.
#pragma once

#include "rhea/config/key_table.h"

#include <optional>
#include <string>

namespace rhea::cli {

// Returns the key that names the recipe's model, or nothing in pre-training.
std::string model_key(const KeyTable& keys);

// Returns a setting in one of the three forms of ForeignNames::setting, or nothing.
std::string setting_meant(const KeyTable& keys, const std::string& name);

// Returns the value as the key accepts it, or nothing. It sets the key.
std::optional<std::string> value_meant(Key& key, const std::string& value);

}  // namespace rhea::cli
