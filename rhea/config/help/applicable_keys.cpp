// Recipes share their sections, so each declares some keys and values that it rejects. The help leaves those out.
#include "rhea/config/finetune_config.h"
#include "rhea/config/help/guides.h"
#include "rhea/config/help/help.h"

#include <fmt/format.h>

namespace rhea {
namespace {

// A setting is "KEY", "KEY, KEY or KEY", "KEY=VALUE" or "KEY with a condition". Tells whether it covers all values of the key.
bool covers_key(std::string_view setting, const std::string& key) {
  const std::string list = fmt::format(" {},", setting);
  return list.find(" " + key + ",") != std::string::npos || list.find(" " + key + " or ") != std::string::npos;
}

void exclude_value(Key& key, std::string_view setting, std::string_view recipe) {
  const std::string name = key.full_name();
  if (!setting.starts_with(name + "=") && !setting.starts_with(name + " ")) {
    return;
  }
  const std::string value(setting.substr(name.size() + 1));
  const bool was_choice = std::erase(key.limits.choices, value) > 0;
  const bool is_explained = (" " + key.help).find(" " + value + ":") != std::string::npos;
  if (!was_choice || is_explained) {
    key.help += fmt::format(". {} rejects {}", recipe, setting);
  }
}

KeyTable without_settings(const KeyTable& keys, const RecipeGuide& guide) {
  const std::vector<std::string_view>& settings = guide.rejected;
  KeyTable kept;
  for (const Key& key : keys.keys()) {
    if (std::ranges::any_of(settings, [&key](std::string_view setting) { return covers_key(setting, key.full_name()); })) {
      continue;
    }
    if (!kept.has_section(key.section)) {
      kept.section(key.section, std::ranges::find(keys.sections(), key.section, &SectionHelp::name)->help);
    }
    kept.add(key.name, key.field, key.help);
    Key& copy = kept.require_key(key.section, key.name, "");
    copy = key;
    for (const std::string_view setting : settings) {
      exclude_value(copy, setting, guide.name);
    }
  }
  return kept;
}

}  // namespace

KeyTable applicable_keys(KeyTable& keys, std::span<const FeatureRule> own_rules) {
  keys.describe_defaults();
  RecipeGuide guide = guide_for(keys);
  for (const auto& [name, meaning] : guide.meanings) {
    const std::size_t dot = name.find('.');
    keys.require_key(name.substr(0, dot), name.substr(dot + 1), "").help = meaning;
  }
  FeatureRules rules = rules_of_recipes(guide.rule_subjects, training_rules());
  rules.insert(rules.end(), own_rules.begin(), own_rules.end());
  const RunFeatures features{FinetuneConfig()};
  for (const FeatureRule& rule : rules) {
    for (const RunFeature feature : rule.excluded) {
      guide.rejected.push_back(features.name(feature));
    }
  }
  return without_settings(keys, guide);
}

FeatureRules rules_of_recipes(std::span<const std::string_view> names, FeatureRules rules) {
  std::erase_if(rules, [names](const FeatureRule& rule) {
    const auto* name = std::get_if<std::string_view>(&rule.subject);
    return name == nullptr || std::ranges::count(names, *name) == 0;
  });
  return rules;
}

}  // namespace rhea
