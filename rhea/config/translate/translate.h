// Translates a config of torchtune (YAML) or torchtitan (TOML) into one of Rhea's.
#pragma once

#include "rhea/config/file_readers.h"

#include <optional>
#include <string>
#include <vector>

namespace rhea {

struct TranslatedConfig {
  std::string trainer;
  std::string recipe;
  std::string toml;
  std::vector<std::string> differences;  // all that was not carried over
  std::vector<std::string> edits;        // without which the run would mean something else; `toml` is rejected until then
};

// Returns nothing for a file of neither trainer.
std::optional<TranslatedConfig> translate_config(const ConfigFile& file);

// Throws UsageError with the command that translates the file, if it is of either trainer.
void reject_foreign_config(const ConfigFile& file);

}  // namespace rhea
