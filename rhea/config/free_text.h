// Settings that may hold private text: paths, prompts and commands. What is meant for sharing leaves their values out.
#pragma once

#include "rhea/config/key_table.h"

#include <set>
#include <string>
#include <string_view>

namespace rhea {

bool is_free_text(const Key& key);

// Returns the full names of the keys whose values are text, but only ever words that Rhea knows.
std::set<std::string> keys_with_known_words(const KeyTable& keys);

// Tells whether a TOML value holds any text. Numbers, booleans and empty values hold none.
bool holds_any_text(std::string_view value);

// Returns a value for a message. A command, which often carries a key, is left out.
std::string_view value_for_message(std::string_view name, std::string_view value);

}  // namespace rhea
