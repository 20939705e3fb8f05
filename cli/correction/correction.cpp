#include "cli/correction/correction.h"

#include "cli/correction/guess.h"
#include "cli/correction/key_meant.h"
#include "cli/operands.h"
#include "cli/own_recipe/compile_command.h"
#include "rhea/config/argument_words.h"
#include "rhea/core/error.h"
#include "rhea/core/printable.h"
#include "rhea/core/shell_word.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>

namespace rhea::cli {
namespace {

struct Correction {
  Arguments words = {};
  std::string input = {};  // for standard input
  Arguments left_out = {};
  std::string problem = {};  // what the recipe still rejects
  bool is_repaired = false;
};

void append_words(Arguments& words, const Arguments& more) {
  words.insert(words.end(), more.begin(), more.end());
}

// Returns the arguments as the recipe gets them.
Arguments long_form(const Guess& guess, const std::string& key_of_model) {
  Arguments arguments;
  if (!guess.models.empty()) {
    const bool is_list = key_of_model.ends_with(".models");
    arguments.push_back(is_list ? list_setting(key_of_model, guess.models) : key_of_model + "=" + guess.models.back());
  }
  if (!guess.data.empty()) {
    arguments.push_back(data_setting(guess.data));
  }
  Arguments options = guess.options;
  if (guess.recipe->program.name == "predict") {
    arguments.push_back("predict.output=" + take_option(options, "--output", "predictions.jsonl"));
  }
  for (const std::string& config : take_values(options, "--config")) {
    append_words(arguments, {"--config", config});
  }
  append_words(arguments, guess.settings);
  return arguments;
}

// Only a command that starts a run needs every required key.
std::string problem_of(const Guess& guess, const std::string& key_of_model) {
  const Arguments arguments = long_form(guess, key_of_model);
  const bool starts_run = !is_among(guess.head.front(), "data resume validate");
  try {
    guess.recipe->with_keys(
        [&](KeyTable& keys) { return parse_arguments(keys, guess.recipe->program, arguments) && starts_run; });
    return {};
  } catch (const UsageError& error) {
    return error.what();
  }
}

// Adds MODEL and DATA where the recipe misses them, and returns what it rejects then.
std::string fill_gaps(Guess& guess, const std::string& key_of_model) {
  for (;;) {
    std::string problem = problem_of(guess, key_of_model);
    if (guess.models.empty() && !key_of_model.empty() && problem.starts_with(key_of_model + " is not set")) {
      guess.models = {"MODEL"};
    } else if (guess.data.empty() && problem.starts_with("dataset.path is not set")) {
      guess.data = {"DATA"};
    } else {
      return problem;
    }
  }
}

// Returns the words between the command and its settings, in the short form where there is one.
Arguments leading_words(const Guess& guess) {
  Arguments words = guess.models;
  if (!guess.data.empty()) {
    const bool is_clear = guess.recipe->program.name != "eval" || names_data(guess.data.front());
    words.push_back(!words.empty() && guess.data.size() == 1 && is_clear ? guess.data.front() : data_setting(guess.data));
  }
  if (!guess.prompt.empty() && guess.recipe->program.name == "generate") {
    words.push_back(words.empty() ? "generate.prompt=" + guess.prompt : guess.prompt);
  }
  return words;
}

std::optional<Correction> correct_settings(Guess& guess, KeyTable& keys) {
  read_settings(guess, keys);
  if (!place_operands(guess, keys)) {
    return std::nullopt;
  }
  const bool takes_config_first = is_among(guess.head.front(), "data validate") && guess.models.empty() && guess.data.empty();
  Correction correction{.words = guess.head, .left_out = guess.left_out};
  correction.is_repaired = guess.is_repaired || (leading_words(guess) != guess.operands && !takes_config_first);
  correction.problem = fill_gaps(guess, model_key(keys));
  correction.input = guess.recipe->program.name == "chat" ? guess.prompt : "";
  append_words(correction.words, leading_words(guess));
  append_words(correction.words, guess.options);
  append_words(correction.words, guess.settings);
  return correction;
}

Correction help_for(const Guess& guess) {
  Correction correction{.words = guess.head, .is_repaired = guess.is_repaired};
  correction.words.emplace_back("--help");
  return correction;
}

std::optional<Correction> correct_options(Guess& guess) {
  if (!read_options(guess)) {
    return std::nullopt;
  }
  Correction correction{.words = guess.head, .left_out = guess.left_out, .is_repaired = guess.is_repaired};
  append_words(correction.words, guess.operands);
  append_words(correction.words, guess.options);
  return correction;
}

std::optional<Correction> correct(Guess guess) {
  if (asks_for_help(Arguments(guess.unread.begin(), guess.unread.end()))) {
    return help_for(guess);
  }
  if (guess.recipe == nullptr) {
    return correct_options(guess);
  }
  std::optional<Correction> correction;
  guess.recipe->with_keys([&](KeyTable& keys) {
    correction = correct_settings(guess, keys);
    return false;
  });
  return correction;
}

bool is_better(const Correction& one, const Correction& other) {
  return std::pair(one.left_out.size(), !one.problem.empty()) < std::pair(other.left_out.size(), !other.problem.empty());
}

std::string text_of(const Correction& correction) {
  std::string text = "Try:\n  ";
  if (!correction.input.empty()) {
    text += fmt::format("echo {} | ", shell_word(correction.input));
  }
  text += "rhea";
  for (const std::string& word : correction.words) {
    text += " " + shell_word(word);
  }
  if (!correction.left_out.empty()) {
    text += fmt::format("\nLeft out, for lack of a direct counterpart: {}", fmt::join(correction.left_out, ", "));
  }
  if (!correction.problem.empty()) {
    text += "\nBut settle this first: " + correction.problem;
  }
  return printable(text) + "\n";
}

std::optional<Correction> best_correction(const Arguments& typed) {
  std::optional<Correction> best;
  const std::vector<Guess> guesses = guess_commands(join_at_equals(typed));
  for (const Guess& guess : guesses) {
    if (const std::optional<Correction> correction = correct(guess); correction && (!best || is_better(*correction, *best))) {
      best = correction;
    }
  }
  if (!best && !guesses.empty() && std::ranges::count(command_names(), typed.front()) == 0) {
    return help_for(guesses.front());
  }
  return best;
}

}  // namespace

std::string correction_of(const Arguments& typed, std::string_view error) {
  try {
    const std::optional<Correction> best = best_correction(typed);
    if (!best || !best->is_repaired || (!best->problem.empty() && error.find(best->problem) != std::string_view::npos)) {
      return {};
    }
    return text_of(*best);
  } catch (const std::exception&) {
    return {};  // a file that a guess cannot read must not hide the user's error
  }
}

}  // namespace rhea::cli
