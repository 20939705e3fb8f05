#include "cli/correction/key_meant.h"

#include "cli/correction/guess.h"
#include "rhea/config/other_trainers.h"
#include "rhea/core/did_you_mean.h"
#include "rhea/core/error.h"

#include <algorithm>
#include <array>
#include <sstream>

namespace rhea::cli {
namespace {

struct OtherValueNames {
  std::string_view value;
  std::string_view names;
};

constexpr auto kOtherValueNames = std::to_array<OtherValueNames>({
    {"true", "1 on yes true"},
    {"false", "0 no off false"},
    {"cuda", "gpu cuda:0"},
    {"bfloat16", "bf16"},
    {"float16", "f16 fp16 half"},
    {"float32", "f32 fp32"},
    {"none", "full"},
    {"q4_0", "4 4bit int4 nf4"},
    {"q8_0", "8 8bit int8"},
    {"AdamW", "adam adamw_torch adamw_torch_fused paged_adamw_32bit"},
    {"AdamW8bit", "adamw_8bit adamw_bnb_8bit paged_adamw_8bit"},
});

// The recipes that run a model have the same keys, each in a section of its own.
std::string counterpart(const KeyTable& keys, std::string_view key) {
  if (keys.has_key(key)) {
    return std::string(key);
  }
  if (key == "model.path") {
    return model_key(keys);
  }
  const std::string_view name = key == "job.dump_folder" ? "output" : key.substr(key.find('.') + 1);
  const std::string own = fmt::format("{}.{}", keys.sections().front().name, name);
  return keys.train_config() == nullptr && keys.has_key(own) ? own : "";
}

std::string foreign_setting(const KeyTable& keys, const std::string& name) {
  for (const ForeignNames* foreign : find_foreign_names(name)) {
    if (const std::string key = counterpart(keys, foreign->key()); !key.empty()) {
      return key + std::string(foreign->setting.substr(foreign->key().size()));
    }
  }
  return {};
}

std::string setting_named(const KeyTable& keys, const std::string& name) {
  const Arguments named = keys.keys_named(name);
  if (!named.empty() && named.front().ends_with("." + name)) {
    return named.front() + "=";
  }
  return foreign_setting(keys, name);
}

Arguments names_in_section(const KeyTable& keys, const std::string& section) {
  Arguments names;
  for (const Key& key : keys.keys()) {
    if (key.section == section) {
      names.push_back(key.name);
    }
  }
  return names;
}

std::string setting_with_section(const KeyTable& keys, const std::string& typed_section, const std::string& name) {
  Arguments sections;
  for (const SectionHelp& section : keys.sections()) {
    sections.push_back(section.name);
  }
  const Arguments near = nearest_names(typed_section, sections, 1);
  const std::string section = near.empty() ? "" : near.front();
  if (keys.has_key(section + "." + name)) {
    return section + "." + name + "=";
  }
  if (const std::string elsewhere = setting_named(keys, name); !elsewhere.empty()) {
    const std::string here = section + elsewhere.substr(elsewhere.find('.'));
    return keys.has_key(here.substr(0, here.find('='))) ? here : elsewhere;
  }
  const std::string typo = typo_of(name, names_in_section(keys, section));
  return typo.empty() ? "" : section + "." + typo + "=";
}

Arguments names_without_section(const KeyTable& keys) {
  Arguments names;
  for (const Key& key : keys.keys()) {
    names.push_back(key.name);
  }
  for (const ForeignNames& foreign : foreign_names()) {
    std::istringstream words{std::string(foreign.names)};
    for (std::string word; words >> word;) {
      names.push_back(word);
    }
  }
  return names;
}

bool accepts_value(Key& key, const std::string& value) {
  try {
    key.set_from_text(value, "");
    return true;
  } catch (const UsageError&) {
    return false;
  }
}

}  // namespace

std::string model_key(const KeyTable& keys) {
  const std::string& own = keys.sections().front().name;
  for (const std::string& key : {std::string("model.path"), own + ".model", own + ".models"}) {
    if (keys.has_key(key)) {
      return key;
    }
  }
  return {};
}

std::string setting_meant(const KeyTable& keys, const std::string& name) {
  const std::string plain = plain_name(name);
  if (keys.has_key(plain)) {
    return plain + "=";
  }
  if (std::string setting = setting_named(keys, plain); !setting.empty()) {
    return setting;
  }
  if (const std::size_t dot = plain.rfind('.'); dot != std::string::npos) {
    return setting_with_section(keys, plain.substr(0, dot), plain.substr(dot + 1));
  }
  for (const Key& key : keys.keys()) {
    if (plain == "no_" + key.name && std::holds_alternative<bool*>(key.field)) {
      return key.full_name() + "=false";
    }
    if (plain == key.section + "_" + key.name) {
      return key.full_name() + "=";
    }
  }
  constexpr std::size_t kLongestWord = 4;  // "test" is no slip for "text"
  const std::string typo = plain.size() > kLongestWord ? typo_of(plain, names_without_section(keys)) : "";
  return typo.empty() ? "" : setting_named(keys, typo);
}

std::optional<std::string> value_meant(Key& key, const std::string& value) {
  Arguments candidates = {value};
  const std::string plain = plain_name(value);
  for (const OtherValueNames& other : kOtherValueNames) {
    if (is_among(plain, other.names)) {
      candidates.emplace_back(other.value);
    }
  }
  for (const std::string& choice : key.limits.choices) {
    if (plain_name(choice) == plain) {
      candidates.push_back(choice);
    }
  }
  // Choices that differ in a digit, such as float16 and float32, are no slips for each other.
  const std::string typo = typo_of(value, key.limits.choices);
  if (!typo.empty() && value.find_first_of("0123456789") == std::string::npos) {
    candidates.push_back(typo);
  }
  const auto found = std::ranges::find_if(candidates, [&key](const std::string& each) { return accepts_value(key, each); });
  return found == candidates.end() ? std::nullopt : std::optional(*found);
}

}  // namespace rhea::cli
