#include "rhea/config/translate/translation.h"

#include "rhea/config/finetune_recipes.h"
#include "rhea/config/pretrain_config.h"
#include "rhea/config/text_value.h"
#include "rhea/core/error.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/text.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <sstream>
#include "rhea/config/parse.h"

namespace rhea {
namespace {

std::optional<bool> foreign_flag(const std::string& text) {
  const std::string word = lower_case(text);
  if (word == "true" || word == "yes" || word == "on") {
    return true;
  }
  return word == "false" || word == "no" || word == "off" ? std::optional(false) : std::nullopt;
}

bool is_switched_off(const std::string& text) {
  return foreign_flag(text) == false || text.empty() || text == "[]" || parse_number<double>(text) == 0.0;
}

bool is_among(const std::string& key, const std::string& keys_and_sections) {
  std::istringstream words(keys_and_sections);
  for (std::string name; words >> name;) {
    if (key == name || key.starts_with(name + ".")) {
      return true;
    }
  }
  return false;
}

}  // namespace

Translation::Translation(std::string trainer, const std::string& recipe, ForeignValues values) : values_(std::move(values)) {
  result_.trainer = std::move(trainer);
  result_.recipe = recipe;
  if (const FinetuneRecipe* finetune = find_finetune_recipe(recipe)) {
    config_ = finetune->make_config();
  } else {
    config_ = std::make_unique<PretrainConfig>();
  }
  config_->declare(keys_);
  set("job.recipe", recipe);
}

std::vector<std::string> Translation::take_list(const std::string& name) {
  auto entry = values_.extract(name);
  std::vector<std::string> texts = entry ? std::move(entry.mapped()) : std::vector<std::string>();
  for (const std::string& text : texts) {
    if (text.find("${") != std::string::npos || text == "???") {
      needs_edit(fmt::format("{} = {} cannot be resolved", name, text));
    }
  }
  return texts;
}

std::string Translation::take(const std::string& name, const std::string& otherwise) {
  return has(name) ? fmt::to_string(fmt::join(take_list(name), ",")) : otherwise;
}

bool Translation::take_flag(const std::string& name, bool otherwise) {
  const std::string text = take(name, fmt::to_string(otherwise));
  if (!foreign_flag(text)) {
    needs_edit(fmt::format("{} = {} is neither true nor false", name, text));
  }
  return foreign_flag(text).value_or(otherwise);
}

std::int64_t Translation::take_count(const std::string& name, std::int64_t otherwise) {
  constexpr std::int64_t kMost = 10'000'000;
  if (!has(name)) {
    return otherwise;
  }
  std::string text = take(name);
  std::erase(text, '_');
  const std::int64_t count = parse_number<std::int64_t>(text).value_or(0);
  if (count < 1 || count > kMost) {
    needs_edit(fmt::format("{} = {} is not an integer from 1 to {}", name, text, kMost));
    return otherwise;
  }
  return count;
}

std::map<std::string, std::string> Translation::take_section(const std::string& name) {
  std::map<std::string, std::string> section;
  for (const auto& [key, texts] : ForeignValues(values_)) {
    if (key.starts_with(name + ".")) {
      section[key.substr(name.size() + 1)] = take(key);
    }
  }
  return section;
}

void Translation::skip(const std::string& names) {
  std::erase_if(values_, [&names](const auto& entry) { return is_among(entry.first, names); });
}

void Translation::leave_out(const std::string& names) {
  for (const auto& [name, texts] : values_) {
    if (is_among(name, names) && !std::ranges::all_of(texts, is_switched_off)) {
      differs(fmt::format("{} = {} has no counterpart and was left out", name, fmt::join(texts, ", ")));
    }
  }
  skip(names);
}

void Translation::rename(const std::string& earlier, const std::string& later) {
  if (has(earlier) && !has(later)) {
    values_[later] = std::move(values_.extract(earlier).mapped());
  }
}

void Translation::with_key(const std::string& key, const std::function<void(Key&)>& use) {
  const std::size_t dot = key.find('.');
  try {
    use(keys_.require_key(key.substr(0, dot), key.substr(dot + 1), "in Rhea"));
  } catch (const UsageError& error) {
    needs_edit(error.what());
  }
}

void Translation::set(const std::string& key, const std::string& text) {
  if (!text.empty()) {
    with_key(key, [&text](Key& own) { own.set_from_text(text, "in Rhea"); });
  }
}

void Translation::set_value(const std::string& key, const Value& value) {
  with_key(key, [&value](Key& own) { own.set(value, "in Rhea"); });
}

void Translation::carry_equal_names() {
  for (const Key& key : keys_.keys()) {
    carry(key.full_name(), key.full_name());
  }
}

void Translation::differs(const std::string& how) {
  if (std::ranges::count(result_.differences, how) == 0) {
    result_.differences.push_back(how);
  }
}

TranslatedConfig Translation::finish() {
  for (const auto& [name, texts] : values_) {
    needs_edit(fmt::format("{} = {} is not known to Rhea, and may change the run", name, fmt::join(texts, ", ")));
  }
  std::string& toml = result_.toml;
  toml = fmt::format("# Translated from {}.\n", result_.trainer);
  for (std::string& difference : result_.differences) {
    std::ranges::replace_if(difference, [](unsigned char c) { return std::iscntrl(c) != 0; }, ' ');
    toml += fmt::format("# - {}\n", difference);
  }
  keys_.remove_if([](const Key& key) { return !key.is_given; });
  toml += "\n" + to_toml(keys_);
  if (!result_.edits.empty()) {
    toml += "\n# Rhea rejects this section. Settle what it lists, and then delete it.\n[untranslated]\n";
  }
  for (std::size_t i = 0; i < result_.edits.size(); ++i) {
    toml += fmt::format("{} = {}\n", i + 1, quote_toml(result_.edits[i]));
  }
  return result_;
}

}  // namespace rhea
