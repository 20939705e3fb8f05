// What the help says about each built-in recipe, beyond the declarations of its keys.
#pragma once

#include "rhea/config/key_table.h"

#include <set>

namespace rhea {

struct KeyNote {
  std::string_view key;  // section.key
  std::string_view text;
};

struct RecipeGuide {
  std::string_view name = {};
  std::set<std::string> keys = {};                   // of the built-in recipe; a copy may declare more
  std::vector<std::string_view> examples = {};       // their arguments
  std::vector<KeyNote> main_settings = {};           // one short line each
  std::vector<KeyNote> meanings = {};                // replace the help of keys that several recipes share
  std::vector<std::string_view> rule_subjects = {};  // its names in training_rules()
  std::vector<std::string_view> rejected = {};       // KEY or KEY=VALUE, beyond those rules
};

// Recognizes the recipe by its keys, since a copy may have any name. Returns an empty guide for other programs.
RecipeGuide guide_for(const KeyTable& keys);

// For a trainer that is built from the parts, and so has only some keys of the built-in recipes.
RecipeGuide own_trainer_guide();

}  // namespace rhea
