// Translates the options and settings of a recipe's command, and sets its operands aside.
#include "cli/correction/guess.h"
#include "cli/correction/key_meant.h"
#include "cli/operands.h"
#include "rhea/core/text.h"

#include <algorithm>
#include <array>

namespace rhea::cli {
namespace {

// The short options of llama.cpp and mlx-lm.
constexpr auto kShortOptions = std::to_array<std::pair<std::string_view, std::string_view>>({{"c", "context"},
                                                                                             {"d", "data"},
                                                                                             {"f", "file"},
                                                                                             {"hf", "model"},
                                                                                             {"i", "input"},
                                                                                             {"m", "model"},
                                                                                             {"n", "max_new_tokens"},
                                                                                             {"o", "output"},
                                                                                             {"p", "prompt"},
                                                                                             {"s", "seed"},
                                                                                             {"sys", "system"}});

std::string long_name(const Guess& guess, const std::string& name) {
  const std::string next = guess.unread.empty() ? "" : guess.unread.front();
  if (name == "c" && !parse_number<std::int64_t>(next)) {
    return "config";
  }
  if (name == "p" && guess.recipe->program.name == "serve") {
    return "port";
  }
  const bool has_data = guess.recipe->trains && (guess.operands.size() > 1 || !guess.data.empty());
  const bool lacks_outputs = sets_key(guess.settings, "dataset.inputs") && !sets_key(guess.settings, "dataset.outputs");
  if (has_data && (name == "input" || (name == "output" && lacks_outputs))) {
    return name + "s";
  }
  const auto* found = std::ranges::find(kShortOptions, name, &std::pair<std::string_view, std::string_view>::first);
  return found == kShortOptions.end() ? name : std::string(found->second);
}

// A switch takes the next word only if that is a truth value. Returns whether it is on.
bool take_switch(Guess& guess, TypedName& typed) {
  constexpr std::string_view kOff = "0 false no off";
  const std::string next = guess.unread.empty() ? "" : plain_name(guess.unread.front());
  if (is_among(next, kOff) || is_among(next, "1 true yes on")) {
    take_value(guess, typed);
  }
  return !is_among(plain_name(typed.value.value_or("true")), kOff);
}

bool has_plain_word_next(const Guess& guess) {
  if (guess.unread.empty()) {
    return false;
  }
  const std::string& next = guess.unread.front();
  return !is_dashed(next) && next.find_first_of("=./") == std::string::npos && !names_model(next);
}

bool is_list(const Key& key) {
  return std::holds_alternative<std::vector<std::string>*>(key.field);
}

// argparse separates the items of a list by spaces.
void take_value_for(const Key& key, Guess& guess, TypedName& typed) {
  if (std::holds_alternative<bool*>(key.field)) {
    const bool is_on = take_switch(guess, typed);
    typed.value = typed.value.value_or(is_on ? "true" : "false");
    return;
  }
  take_value(guess, typed);
  const bool takes_words = is_list(key) && key.name != "path" && key.name != "models";
  while (takes_words && typed.value && has_plain_word_next(guess)) {
    *typed.value += "," + guess.unread.front();
    guess.unread.pop_front();
    guess.is_repaired = true;
  }
}

void add_setting(Guess& guess, const KeyTable& keys, const Key& key, const TypedName& typed, std::string value) {
  const std::string name = key.full_name();
  if ((name == "dataset.path" || name == "validation.path") && lacks_hub_prefix(value)) {
    value.insert(0, kHubDatasets);
  }
  guess.is_repaired |= value != typed.value;
  const auto sets_it = [&name](const std::string& setting) { return setting.starts_with(name + "="); };
  const auto earlier = std::ranges::find_if(guess.settings, sets_it);
  if (typed.name != name && name == model_key(keys)) {
    guess.models.push_back(value);
  } else if (typed.name != name && name == "dataset.path") {
    guess.data.push_back(value);
  } else if (typed.name != name && earlier != guess.settings.end() && is_list(key)) {
    *earlier += "," + value;
  } else {
    guess.settings.push_back(name + "=" + value);
  }
}

void take_setting(Guess& guess, KeyTable& keys, TypedName& typed, const std::string& name) {
  const std::size_t dot = name.find('.');
  Key& key = keys.require_key(name.substr(0, dot), name.substr(dot + 1), "");
  guess.is_repaired |= typed.name != name || (!typed.value && !typed.text.starts_with("--"));
  take_value_for(key, guess, typed);
  if (const auto value = typed.value ? value_meant(key, *typed.value) : std::nullopt) {
    add_setting(guess, keys, key, typed, *value);
  } else if (typed.name == name) {
    guess.settings.push_back(typed.value ? name + "=" + *typed.value : typed.text);  // for the check to reject
  } else {
    leave_out(guess, typed, name);
  }
}

// Nothing tells whether an unknown option takes a value, but the line's only model is none.
void skip_unknown(Guess& guess, TypedName& typed, std::string_view related_key) {
  const bool lacks_model = guess.models.empty() && guess.operands.empty();
  if (!guess.unread.empty() && !(lacks_model && names_model(guess.unread.front()))) {
    take_value(guess, typed);
  }
  leave_out(guess, typed, related_key);
}

// Takes what other programs have options for, and `rhea chat` and its like have none. Returns false for anything else.
bool take_adapter_or_prompt(Guess& guess, TypedName& typed) {
  const bool is_adapter = !guess.recipe->trains && is_among(plain_name(typed.name), "adapter adapter_path lora lora_model_dir");
  const bool is_prompt = typed.name == "prompt" && is_among(guess.recipe->program.name, "chat generate");
  if (!is_adapter && !is_prompt) {
    return false;
  }
  take_value(guess, typed);
  std::string& place = is_adapter ? guess.adapter : guess.prompt;
  place = typed.value.value_or("");
  guess.is_repaired = true;
  return true;
}

// Other trainers mean the training data by --limit or --max_samples, and the length of a sequence by --max_tokens.
bool may_mean_otherwise(const Guess& guess, const std::string& name, const std::string& setting) {
  if (!guess.recipe->trains || name.find('.') != std::string::npos) {
    return false;
  }
  const bool is_of_scoring = setting.starts_with("eval.") || setting.starts_with("validation.");
  return setting == "training.max_tokens=" || (is_of_scoring && name.find("val") == std::string::npos);
}

void read_name(Guess& guess, KeyTable& keys) {
  TypedName typed = take_name(guess);
  typed.name = long_name(guess, typed.name);
  const bool is_dotted = typed.name.find('.') != std::string::npos;
  if (take_adapter_or_prompt(guess, typed) || (!is_dotted && take_own_option(guess, typed))) {
    return;
  }
  const std::string setting = setting_meant(keys, typed.name);
  if (may_mean_otherwise(guess, typed.name, setting)) {
    skip_unknown(guess, typed, setting.substr(0, setting.find('=')));
  } else if (setting.ends_with('=')) {
    take_setting(guess, keys, typed, setting.substr(0, setting.size() - 1));
  } else if (setting.find('=') == std::string::npos) {
    skip_unknown(guess, typed, setting);
  } else if (take_switch(guess, typed)) {
    guess.settings.push_back(setting);
    guess.is_repaired = true;
  } else {
    leave_out(guess, typed);
  }
}

// A word with spaces before its "=" is a prompt.
bool is_operand_or_prompt(const std::string& word, const KeyTable& keys) {
  const std::size_t space = word.find(' ');
  return is_operand(word, keys) || (space < word.find('=') && !keys.has_key(word.substr(0, space)));
}

}  // namespace

void read_settings(Guess& guess, KeyTable& keys) {
  const bool mixes_freely = model_key(keys).ends_with(".models");
  while (!guess.unread.empty()) {
    if (is_operand_or_prompt(guess.unread.front(), keys)) {
      guess.is_repaired |= !guess.settings.empty() && !mixes_freely;
      guess.operands.push_back(guess.unread.front());
      guess.unread.pop_front();
    } else {
      read_name(guess, keys);
    }
  }
}

}  // namespace rhea::cli
