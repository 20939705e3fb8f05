// A recipe's answer to --help, --help SECTION and --help-all.
#pragma once

#include "rhea/config/parse.h"
#include "rhea/config/rules/rules.h"

namespace rhea {

// Returns the keys as they apply to their recipe: with its defaults and meanings, and without what it or `own_rules` reject.
KeyTable applicable_keys(KeyTable& keys, std::span<const FeatureRule> own_rules = {});

// Returns the rules whose subject is one of these recipes.
FeatureRules rules_of_recipes(std::span<const std::string_view> names, FeatureRules rules);

struct HelpOptions {
  std::string_view usage = {};  // with examples, of a command of `rhea` that has arguments of its own
  FeatureRules own_rules = {};
  bool has_one_process = false;  // so it rejects --nproc
};

// Returns the help that the arguments ask for. Throws UsageError for an unknown section or key.
std::string requested_help(KeyTable& keys, const Program& program, std::span<const std::string> arguments,
                           const HelpOptions& options = {});

}  // namespace rhea
