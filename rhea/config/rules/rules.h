// Which features cannot be combined. The errors, the table in docs/config.md and tests/e2e/feature_pairs_test.py all come from
// these rules. A rule within one section, such as a key that needs another, stands beside that section's checks.
#pragma once

#include "rhea/config/rules/features.h"

#include <string>
#include <variant>
#include <vector>

namespace rhea {

struct FeatureRule {
  std::variant<RunFeature, std::string_view> subject;  // a feature, or the name of a recipe
  std::vector<RunFeature> excluded;
  std::string_view reason;
};
using FeatureRules = std::vector<FeatureRule>;

const FeatureRules& training_rules();

// Throws UsageError for the first rule that is broken. The rules of recipes other than `recipe` do not apply.
void check_rules(const RunFeatures& features, std::string_view recipe = {}, const FeatureRules& rules = training_rules());

// Returns the name of a feature of the run that `subject` excludes; empty if there is none.
std::string_view obstacle_to(RunFeature subject, const RunFeatures& features);

// Returns the rows of a Markdown table: subject, excluded features, reason.
std::string rules_markdown(const FeatureRules& rules);

}  // namespace rhea
