#include "cli/correction/guess.h"

#include "cli/operands.h"
#include "rhea/config/shipped_files.h"
#include "rhea/core/did_you_mean.h"
#include "rhea/core/files.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/model_address.h"
#include "rhea/core/text.h"
#include "rhea/hub/hub.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>

namespace rhea::cli {
namespace {

struct OtherOptionNames {
  std::string_view option;
  std::string_view names;
};

constexpr auto kOtherOptionNames = std::to_array<OtherOptionNames>({
    {"--config", "cfg config_file task tasks"},
    {"--nproc", "gpus nproc_per_node num_gpus num_processes"},
    {"--output", "o out outfile output_file output_path"},
    {"--svg", "o out output"},
    {"--type", "dtype outtype q quant quantization quantization_method quantize"},
    {"--verbose", "v"},
});

std::string letters_and_digits(std::string text) {
  std::erase_if(text, [](unsigned char c) { return std::isalnum(c) == 0; });
  return lower_case(text);
}

std::string option_meant(const std::string& name, const std::vector<CommandOption>& options) {
  Arguments names;
  for (const CommandOption& option : options) {
    const auto* other = std::ranges::find(kOtherOptionNames, option.name, &OtherOptionNames::option);
    if (plain_name(option.name.substr(2)) == name || (other != kOtherOptionNames.end() && is_among(name, other->names))) {
      return option.name;
    }
    names.push_back(option.name);
  }
  return typo_of("--" + name, names);
}

}  // namespace

bool is_among(std::string_view word, std::string_view list) {
  return word.find(' ') == std::string_view::npos &&
         fmt::format(" {} ", list).find(fmt::format(" {} ", word)) != std::string::npos;
}

std::string plain_name(std::string name) {
  std::ranges::replace(name, '-', '_');
  return lower_case(name);
}

std::string typo_of(const std::string& name, const Arguments& candidates) {
  const Arguments near = nearest_names(name, candidates, 1);
  const std::size_t most_slips = name.size() < 9 ? 1 : 2;
  return name.size() > 3 && !near.empty() && edit_distance(name, near.front()) <= most_slips ? near.front() : "";
}

bool is_dashed(const std::string& word) {
  return word.size() > 1 && word.starts_with('-') && !parse_number<double>(word);
}

bool looks_like_type(const std::string& word) {
  const std::string name = plain_name(word);
  const std::size_t digit = name.find_first_of("0123456789");
  return digit != std::string::npos && is_among(name.substr(0, digit), "bf f q") && name.find_first_of("./") == std::string::npos;
}

bool names_model(const std::string& word) {
  std::error_code ignored;
  const bool is_known = std::filesystem::exists(word, ignored) || is_model_address(word) || looks_like_hub_name(word);
  return is_known && !names_data(word) && !names_config(word);
}

std::string config_meant(const std::string& name, std::string_view recipe) {
  if (names_config(name)) {
    return name;
  }
  Arguments all;
  Arguments matches;
  for (const auto& [config, path] : all_configs()) {
    const std::string own = config.substr(config.find('/') + 1);
    // torchtune's llama3_2/1B_lora_single_device is finetune/llama3.2_1b_lora.
    const bool is_for_recipe = config.starts_with(fmt::format("{}/", recipe));
    if (own == name || (is_for_recipe && letters_and_digits(name).starts_with(letters_and_digits(own)))) {
      matches.push_back(config);
    }
    all.push_back(config);
  }
  return matches.size() == 1 ? matches.front() : typo_of(name, all);
}

TypedName take_name(Guess& guess) {
  TypedName typed{.text = guess.unread.front(), .name = {}, .value = {}};
  guess.unread.pop_front();
  const std::size_t equals = typed.text.find('=');
  typed.name = trimmed(std::string_view(typed.text).substr(0, equals), "- ");
  if (equals != std::string::npos) {
    typed.value = typed.text.substr(equals + 1);
  }
  return typed;
}

void take_value(Guess& guess, TypedName& typed) {
  if (typed.value || guess.unread.empty() || is_dashed(guess.unread.front())) {
    return;
  }
  const std::string& next = guess.unread.front();
  const std::size_t equals = next.find('=');
  if (equals != std::string::npos && next.find_first_of(" /") > equals) {
    return;
  }
  typed.value = next;
  typed.text += " " + next;
  guess.unread.pop_front();
}

bool take_own_option(Guess& guess, TypedName& typed) {
  const std::vector<CommandOption> options = options_of(guess.head.front());
  const auto option = std::ranges::find(options, option_meant(plain_name(typed.name), options), &CommandOption::name);
  if (option == options.end()) {
    return false;
  }
  guess.is_repaired |= typed.text.substr(0, typed.text.find('=')) != option->name;
  if (!option->takes_value) {
    guess.options.push_back(option->name);
    return true;
  }
  take_value(guess, typed);
  if (!typed.value) {
    return false;
  }
  std::string value = *typed.value;
  if (const std::string config = option->name == "--config" ? config_meant(value, guess.head.back()) : ""; !config.empty()) {
    guess.is_repaired |= config != value;
    value = config;
  }
  guess.options.insert(guess.options.end(), {option->name, value});
  return true;
}

void leave_out(Guess& guess, const TypedName& typed, std::string_view related_key) {
  guess.left_out.push_back(related_key.empty() ? typed.text : fmt::format("{} (see {})", typed.text, related_key));
  guess.is_repaired = true;
}

}  // namespace rhea::cli
