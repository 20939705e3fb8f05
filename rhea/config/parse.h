// A program's command line: defaults, then --config files, then overrides.
//
//   section.key=value   --section.key=value   --section.key value   --section.key (a boolean: true)
//
// A value may contain "="; lists are written a,b or [a, b]; the last value of a key counts.
//
//   struct MyConfig {
//     PretrainConfig base;
//     MySection mine;
//     void declare(KeyTable& keys) { base.declare(keys); mine.declare(keys); }
//   };
//   MyConfig config;
//   if (!parse_config(config, {"my_recipe", "what it does"}, argc, argv)) return 0;
#pragma once

#include "rhea/config/key_table.h"

#include <algorithm>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

struct Program {
  std::string name;
  std::string summary;
};

// Reads the arguments (without the program's name) into the table. Returns false after printing the help if --help or -h is among
// them. Throws UsageError.
bool parse_arguments(KeyTable& keys, const Program& program, std::span<const std::string> arguments);

// Whether --help or -h is among them.
bool asks_for_help(std::span<const std::string> arguments);

// Takes "--name VALUE" and "--name=VALUE" out of the arguments and returns the values. Throws UsageError if a value is missing.
std::vector<std::string> take_values(std::vector<std::string>& arguments, std::string_view name);

// Applies "section.key=value" in any of its forms to the table.
void apply_overrides(KeyTable& keys, std::span<const std::string> arguments);

template <class Config>
KeyTable key_table_of(Config& config) {
  KeyTable keys;
  config.declare(keys);
  return keys;
}

// Notes in the table's Invocation how the program was started: by `rhea run`, or else as `program`.
void note_invocation(const KeyTable& keys, const std::string& program);

// Resolves the defaults of a training config that depend on its model and its data. It is defined in finetune/, the layer that
// can read both.
void resolve_run(KeyTable& keys);

template <class Config>
bool parse_config(Config& config, const Program& program, int argc, char** argv) {
  KeyTable keys = key_table_of(config);
  if (!parse_arguments(keys, program, std::vector<std::string>(argv + std::min(argc, 1), argv + argc))) {
    return false;
  }
  resolve_run(keys);
  note_invocation(keys, argc > 0 ? argv[0] : program.name);
  return true;
}

// The whole configuration as a TOML file that reads back to the same values.
std::string to_toml(const KeyTable& keys);

}  // namespace rhea
