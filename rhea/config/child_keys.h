// Applies what the keys declare about a child run (InChild). spec/inherit.cpp decides which of the conditions hold.
#pragma once

#include "rhea/config/changed_settings.h"
#include "rhea/config/parse.h"

namespace rhea {

bool is_inherited(const KeyTable& keys, const Key& key);

// Copies the values of those keys of a kind for which `takes` is true. The tables are of one type of section.
void copy_keys(InChild kind, const KeyTable& from, const KeyTable& to, const std::function<bool(const Key&)>& takes);

// Returns the keys of a kind that differ between two tables.
ChangedSettings differing_keys(InChild kind, const KeyTable& before, const KeyTable& now);

// Gives `own` the parent's values for the keys of a kind, unless they are given in `keys`, or already differ from the default.
template <class Section>
void inherit_keys(InChild kind, Section parent, const KeyTable& keys, Section& own) {
  Section defaults;
  KeyTable usual = key_table_of(defaults);
  copy_keys(kind, key_table_of(parent), key_table_of(own), [&](const Key& key) {
    return !keys.is_given(key.full_name()) && to_toml(key.field) == usual.require_key(key.section, key.name, "").default_value;
  });
}

// Returns a sentence for the help; empty for a key that a child has for itself.
std::string_view child_run_note(const KeyTable& keys, const Key& key);

}  // namespace rhea
