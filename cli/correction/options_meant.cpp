// Translates the words of a command that takes options and operands, but no settings.
#include "cli/correction/guess.h"
#include "rhea/config/shipped_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <filesystem>

namespace rhea::cli {
namespace {

constexpr std::string_view kSourceOptions = "hf_path m model model_path run";
constexpr std::string_view kAdapterOptions = "adapter adapter_path lora lora_model_dir";
constexpr std::string_view kDestinationOptions = "gguf_path mlx_path o out outfile output output_dir save_path";

// What other programs name by options, Rhea's commands take as operands. Returns false for any other option.
bool take_as_operand(Guess& guess, TypedName& typed, Arguments& destinations) {
  const std::string name = plain_name(typed.name);
  if (!is_among(name, kSourceOptions) && !is_among(name, kAdapterOptions) && !is_among(name, kDestinationOptions)) {
    return false;
  }
  take_value(guess, typed);
  if (!typed.value) {
    return false;
  }
  if (is_among(name, kAdapterOptions)) {
    guess.adapter = *typed.value;
  } else if (is_among(name, kSourceOptions)) {
    guess.operands.insert(guess.operands.begin(), *typed.value);
  } else {
    destinations.push_back(*typed.value);
  }
  guess.is_repaired = true;
  return true;
}

// llama-quantize takes the type as its last operand.
void take_type_operand(Guess& guess) {
  if (guess.operands.size() > 1 && looks_like_type(guess.operands.back())) {
    guess.options.insert(guess.options.end(), {"--type", guess.operands.back()});
    guess.operands.pop_back();
    guess.is_repaired = true;
  }
}

// Most other exporters choose a destination themselves.
void complete_export(Guess& guess, bool asks_for_gguf) {
  Arguments& operands = guess.operands;
  if (const auto option = std::ranges::find(guess.options, "--type"); option != guess.options.end()) {
    std::string& type = *std::next(option);
    std::ranges::transform(type, type.begin(), [](unsigned char c) { return static_cast<char>(std::toupper(c)); });
    asks_for_gguf |= type.starts_with('Q');
  }
  if (operands.size() == 1) {
    const std::filesystem::path model = operands[0].substr(0, operands[0].find_last_not_of('/') + 1);
    operands.push_back(model.filename().string() + (asks_for_gguf ? ".gguf" : "-exported/"));
    guess.is_repaired = true;
  } else if (asks_for_gguf && operands.size() == 2 && !operands[1].ends_with(".gguf")) {
    operands[1] = operands[1].substr(0, operands[1].find_last_not_of('/') + 1) + ".gguf";
    guess.is_repaired = true;
  }
}

// The usage names the kind of the first operand.
bool begins_with_right_operand(const Guess& guess) {
  const Command& command = *find_command(guess.head.front());
  const auto begins_with = [&command](std::string_view kind) {
    return command.usage.starts_with(fmt::format("usage: rhea {} {}", command.name, kind));
  };
  const std::string first = guess.operands.empty() ? "" : guess.operands.front();
  if (begins_with("RUN") || begins_with("MODEL")) {
    return names_model(first);
  }
  return !begins_with("CONFIG") || names_config(first);
}

}  // namespace

bool read_options(Guess& guess) {
  const bool asks_for_gguf = std::ranges::any_of(guess.unread, [](const std::string& word) { return word.ends_with("gguf"); });
  Arguments destinations;
  while (!guess.unread.empty()) {
    if (!is_dashed(guess.unread.front())) {
      guess.operands.push_back(take_name(guess).text);
    } else if (TypedName typed = take_name(guess);
               !take_own_option(guess, typed) && !take_as_operand(guess, typed, destinations)) {
      if (!guess.operands.empty()) {
        take_value(guess, typed);
      }
      guess.is_repaired = true;
      if (typed.value && !looks_like_type(*typed.value) && typed.name == "gguf") {
        destinations.push_back(*typed.value);
      } else if (!is_among(typed.name, "format gguf") || !asks_for_gguf) {  // the destination's name will say that
        leave_out(guess, typed);
      }
    }
  }
  if (!guess.adapter.empty()) {
    guess.operands.resize(std::max<std::size_t>(guess.operands.size(), 1));
    guess.operands.front() = guess.adapter;
  }
  guess.operands.insert(guess.operands.end(), destinations.begin(), destinations.end());
  if (guess.head.front() == "export") {
    if (destinations.empty()) {
      take_type_operand(guess);
    }
    complete_export(guess, asks_for_gguf);
    if (guess.operands.size() > 2) {
      return false;
    }
  }
  return begins_with_right_operand(guess);
}

}  // namespace rhea::cli
