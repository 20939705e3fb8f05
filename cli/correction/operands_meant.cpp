// Gives each operand of a recipe's command its place, by what it names.
#include "cli/correction/guess.h"
#include "cli/correction/key_meant.h"
#include "cli/operands.h"
#include "rhea/config/shipped_files.h"
#include "rhea/hub/split_names.h"

#include <fmt/format.h>

#include <filesystem>

namespace rhea::cli {
namespace {

bool is_on_disk(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::exists(path, ignored);
}

bool has_model(const Guess& guess, const KeyTable& keys) {
  return !guess.models.empty() || !guess.adapter.empty() || sets_key(guess.settings, model_key(keys));
}

bool has_data(const Guess& guess) {
  return !guess.data.empty() || sets_key(guess.settings, "dataset.path");
}

bool place_as(std::string_view key, const std::string& word, Guess& guess, const KeyTable& keys) {
  if (!keys.has_key(key) || sets_key(guess.settings, key)) {
    return false;
  }
  guess.settings.push_back(fmt::format("{}={}", key, word));
  return true;
}

bool place_config(const std::string& word, Guess& guess) {
  const bool may_be_short = !is_on_disk(word) && (guess.recipe->trains || guess.recipe->program.name == "eval");
  const std::string config = may_be_short || names_config(word) ? config_meant(word, guess.recipe->program.name) : "";
  if (config.empty()) {
    return false;
  }
  guess.options.insert(guess.options.end(), {"--config", config});
  return true;
}

// A second file is the output of a prediction, or a validation set by its name. Only the user knows what any other is for.
bool place_further_data(const std::string& word, Guess& guess, const KeyTable& keys) {
  if (keys.has_key("predict.output")) {
    guess.options.insert(guess.options.end(), {"--output", word});
    return !is_on_disk(word);
  }
  const std::string split = split_keyword(std::filesystem::path(word).filename());
  return is_on_disk(word) && !split.empty() && split != "train" && place_as("validation.path", word, guess, keys);
}

bool place_data(const std::string& word, Guess& guess, const KeyTable& keys) {
  if (!keys.has_key("dataset.path")) {
    return false;
  }
  if (has_data(guess)) {
    return names_data(word) && place_further_data(word, guess, keys);
  }
  if (lacks_hub_prefix(word)) {
    guess.data.push_back(std::string(kHubDatasets) + word);
  } else if (names_data(word) || is_on_disk(word)) {
    guess.data.push_back(word);
  }
  return has_data(guess);
}

bool place_operand(const std::string& word, Guess& guess, const KeyTable& keys) {
  const std::string key = model_key(keys);
  if (place_config(word, guess)) {
    return true;
  }
  const bool may_be_model = names_model(word) || (word == guess.operands.front() && !names_data(word));
  if (!key.empty() && may_be_model && (!has_model(guess, keys) || key.ends_with(".models"))) {
    guess.models.push_back(word);
    return true;
  }
  if (guess.operands.size() > 2 && word == guess.operands[1] && names_model(word) && keys.has_key("distill.teacher")) {
    return place_as("distill.teacher", word, guess, keys);
  }
  if (has_model(guess, keys) && is_among(key, "chat.model generate.model")) {
    guess.prompt += guess.prompt.empty() ? word : " " + word;
    return !is_on_disk(word);
  }
  if (has_model(guess, keys) && has_data(guess) && !names_data(word)) {
    const bool is_new_path = word.find('/') != std::string::npos && !is_on_disk(word);  // a plain word may be a column
    return is_new_path && place_as("job.dump_folder", word, guess, keys);
  }
  return place_data(word, guess, keys);
}

}  // namespace

bool place_operands(Guess& guess, const KeyTable& keys) {
  for (const std::string& word : guess.operands) {
    if (!place_operand(word, guess, keys)) {
      return false;
    }
  }
  if (!guess.adapter.empty()) {
    guess.models = {guess.adapter};
  }
  return true;
}

}  // namespace rhea::cli
