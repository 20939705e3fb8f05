// Operands: the words of a command line that are neither settings nor options, such as MODEL and DATA. They become settings
// before a recipe starts, so a run never knows in which form it was typed.
#pragma once

#include "cli/commands.h"
#include "rhea/config/key_table.h"

namespace rhea::cli {

// Whether the word is data rather than a model: a file or pattern in a data format, a folder of such files, or a hub dataset.
bool names_data(const std::string& word);

// Whether the word can be an operand. Keys cannot, unless a file has the same name.
bool is_operand(const std::string& word, const KeyTable& keys);

// Whether the arguments give this key a value.
bool sets_key(const Arguments& arguments, std::string_view key);

// Throws UsageError if a dataset's path is ORG/NAME, and nothing on this machine. The recipe would notice only after it has
// fetched the model.
void reject_bare_hub_datasets(const Arguments& arguments);

// Returns KEY=LIST.
std::string list_setting(std::string_view key, const Arguments& items);
// The same for dataset.path, in the shortest form.
std::string data_setting(const Arguments& paths);

// Turns the leading MODEL and DATA of a fine-tuning recipe into settings. Only --config and --verbose may precede them.
void name_model_and_data(std::string_view recipe, Arguments& arguments);

// For the commands that take the arguments of any training recipe: turns a leading CONFIG into "--config CONFIG", and names the
// operands after a leading RECIPE, which stays in front.
void name_training_operands(Arguments& arguments);

}  // namespace rhea::cli
