// One reading of a rejected command line, and the steps that fill it in.
#pragma once

#include "cli/command_table.h"
#include "cli/recipes.h"

#include <deque>
#include <optional>

namespace rhea::cli {

struct Guess {
  Arguments head = {};                  // the words that name the command: "validate finetune"
  std::deque<std::string> unread = {};  // the typed words after them
  const Recipe* recipe = nullptr;       // whose settings the command takes, if any

  Arguments operands = {};  // as typed
  Arguments models = {};
  Arguments data = {};
  std::string adapter = {};  // other programs take it beside its base, which Rhea finds by itself
  std::string prompt = {};
  Arguments settings = {};
  Arguments options = {};
  Arguments left_out = {};
  bool is_repaired = false;  // it differs from the typed line in more than form
};

// An option or a setting as it was typed.
struct TypedName {
  std::string text;
  std::string name;  // without dashes and value
  std::optional<std::string> value;
};

// Returns a guess for each command that the line may mean, with only `head`, `unread` and `recipe` filled in.
std::vector<Guess> guess_commands(const Arguments& typed);
// Reads the unread words of a recipe's command.
void read_settings(Guess& guess, KeyTable& keys);
// Returns false if an operand has no place.
bool place_operands(Guess& guess, const KeyTable& keys);
// Reads the unread words of a command that takes no settings. Returns false if its first operand is of the wrong kind.
bool read_options(Guess& guess);

// Whether the word is in a list that spaces separate.
bool is_among(std::string_view word, std::string_view list);
// In lower case, with "_" for "-".
std::string plain_name(std::string name);
// Returns the candidate that the name is a slip of the fingers for, or nothing.
std::string typo_of(const std::string& name, const Arguments& candidates);
bool is_dashed(const std::string& word);
// Whether it is like the type of an export, such as q4_k_m or F16.
bool looks_like_type(const std::string& word);
// Whether it is a path that exists or the name of a model elsewhere, and neither data nor a config.
bool names_model(const std::string& word);
// Returns the config that a part of its name or another trainer's spelling stands for, or nothing.
std::string config_meant(const std::string& name, std::string_view recipe);

TypedName take_name(Guess& guess);
// Takes the next word as the value, unless there is one already or that word is an option or a setting.
void take_value(Guess& guess, TypedName& typed);
// Takes the command's own option that the name stands for. Returns false if there is none.
bool take_own_option(Guess& guess, TypedName& typed);
void leave_out(Guess& guess, const TypedName& typed, std::string_view related_key = {});

}  // namespace rhea::cli
