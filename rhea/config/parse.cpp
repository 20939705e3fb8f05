#include "rhea/config/parse.h"

#include "rhea/config/argument_words.h"
#include "rhea/config/file_readers.h"
#include "rhea/config/help/help.h"
#include "rhea/config/other_trainers.h"
#include "rhea/config/run_config.h"
#include "rhea/config/shipped_files.h"
#include "rhea/config/spec/bundled_configs.h"
#include "rhea/config/text_value.h"
#include "rhea/core/did_you_mean.h"
#include "rhea/core/error.h"
#include "rhea/core/log_details.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <optional>
#include <variant>
#include "rhea/config/help/usage_errors.h"
#include "rhea/config/recipe_name.h"
#include "rhea/config/spec/earlier_runs.h"
#include "rhea/config/spec/migrate.h"
#include "rhea/config/spec/resolve.h"
#include "rhea/config/translate/translate.h"

namespace rhea {
namespace {

constexpr const char* kOrigin = "command line";

struct Override {
  std::string_view name;  // section.key
  std::optional<std::string_view> value;
};

Override split(std::string_view argument) {
  if (argument.starts_with("--")) {
    argument.remove_prefix(2);
  }
  const auto equals = argument.find('=');
  if (equals == std::string_view::npos) {
    return {argument, std::nullopt};
  }
  const std::string_view name = argument.substr(0, argument.find_last_not_of(" =", equals) + 1);
  std::string_view value = argument.substr(equals + 1);
  if (name.size() < equals) {  // "training.steps = 5" in quotes
    value.remove_prefix(std::min(value.find_first_not_of(' '), value.size()));
  }
  return {name, value};
}

bool is_file_name(std::string_view name) {
  return name.ends_with(".toml") || name.ends_with(".yaml") || name.ends_with(".yml");
}

// What to type instead of a key without its section, or of another trainer's name for it.
std::vector<std::string> settings_meant(const KeyTable& keys, const Override& given) {
  const std::string value =
      given.value && given.value->find(' ') == std::string_view::npos ? fmt::format("={}", *given.value) : "";
  std::vector<std::string> settings = keys.keys_named(given.name);
  for (const ForeignNames* foreign : find_foreign_names(given.name)) {
    if (settings == std::vector<std::string>{std::string(foreign->key())} && !foreign->setting.ends_with('=')) {
      return {std::string(foreign->setting)};
    }
  }
  for (std::string& setting : settings) {
    setting += value;
  }
  return settings;
}

std::string advice(const KeyTable& keys, const Override& given) {
  if (is_file_name(given.name)) {
    return suggestion(std::vector{fmt::format("--config {}", given.name)});
  }
  if (const auto meant = settings_meant(keys, given); !meant.empty()) {
    return suggestion(meant);
  }
  const std::vector<std::string> options = {"config", "help", "verbose"};
  if (const auto near = nearest_names(given.name, options); !near.empty()) {
    return suggestion(std::vector{"--" + near.front()});
  }
  if (!given.value && keys.has_key("dataset.path") && std::filesystem::exists(given.name)) {
    return suggestion(std::vector{fmt::format("dataset.path={}", given.name)});
  }
  return "; write section.key=value (--help-all lists the keys)";
}

bool has_section(std::string_view name) {
  const auto dot = name.find('.');
  return dot != std::string_view::npos && dot > 0 && dot + 1 < name.size() && !is_file_name(name);
}

// `next` is the argument after it, if that may be its value.
Key& key_of(KeyTable& keys, Override given, std::string_view argument, std::optional<std::string_view> next) {
  const bool is_file = is_plain_word(argument) && !keys.has_section(given.name.substr(0, given.name.find('.')));  // table.csv
  if (!has_section(given.name) || is_file) {
    given.value = given.value ? given.value : next;
    fail_usage("{}: {} is not a setting{}", kOrigin, quote_toml(argument.substr(0, 80)), advice(keys, given));
  }
  const auto dot = given.name.find('.');
  return keys.require_key(given.name.substr(0, dot), given.name.substr(dot + 1), kOrigin);
}

bool looks_like_setting(std::string_view argument) {
  return argument.starts_with("--") && argument.find('.') != std::string_view::npos;
}

// Leaves `i` at the last argument that it has read.
void apply_override(KeyTable& keys, std::span<const std::string> arguments, std::size_t& i) {
  const std::string& argument = arguments[i];
  const Override change = split(argument);
  const bool next_is_word = i + 1 < arguments.size() && is_plain_word(arguments[i + 1]);
  const auto next = next_is_word ? std::optional<std::string_view>(arguments[i + 1]) : std::nullopt;
  Key& key = key_of(keys, change, argument, next);
  const bool is_boolean = std::holds_alternative<bool*>(key.field);
  if (change.value) {
    key.set_from_text(*change.value, kOrigin);
  } else if (!argument.starts_with("--")) {
    const std::string_view example = is_boolean ? "true" : "...";
    fail_usage("{}: {} needs a value: write {}={}", kOrigin, key.full_name(), key.full_name(), next.value_or(example));
  } else if (is_boolean && next != "true" && next != "false") {
    key.set(true, kOrigin);
  } else if (i + 1 == arguments.size() || looks_like_setting(arguments[i + 1])) {
    fail_usage("{}: --{} needs a value after it: expected {}", kOrigin, key.full_name(), expectation(key));
  } else {
    key.set_from_text(arguments[++i], kOrigin);
  }
}

// Whoever names a validation set wants it scored. A run that resumes keeps what it began with.
void enable_named_validation(ValidationConfig& validation, const KeyTable& keys, const LoadedRun& loaded) {
  const bool began_without = loaded.resumes && loaded.spec != nullptr && loaded.spec->setting("validation.enable") == "false";
  if (!began_without && !(validation.path.empty() && validation.split.empty())) {
    set_default(keys, "validation.enable", validation.enable, true);
  }
}

}  // namespace

bool asks_for_help(std::span<const std::string> arguments) {
  return std::any_of(arguments.begin(), arguments.end(),
                     [](const auto& word) { return word == "--help" || word == "-h" || word == "--help-all"; });
}

std::vector<std::string> take_values(std::vector<std::string>& arguments, std::string_view name) {
  std::vector<std::string> rest, values;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string& argument = arguments[i];
    if (argument == name && i + 1 == arguments.size()) {
      fail_usage("{}: {} needs a value after it", kOrigin, name);
    }
    if (argument == name) {
      values.push_back(arguments[++i]);
    } else if (argument.starts_with(name) && argument.substr(name.size(), 1) == "=") {
      values.push_back(argument.substr(name.size() + 1));
    } else {
      rest.push_back(argument);
    }
  }
  arguments = std::move(rest);
  return values;
}

void apply_overrides(KeyTable& keys, std::span<const std::string> given) {
  const std::vector<std::string> arguments = join_at_equals(given);
  UsageErrors errors;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const bool is_applied = errors.attempt([&] { apply_override(keys, arguments, i); });
    while (!is_applied && i + 1 < arguments.size() && (is_plain_word(arguments[i + 1]) || arguments[i + 1] == "=")) {
      ++i;  // its value is no second mistake
    }
  }
  errors.throw_if_any();
}

bool parse_arguments(KeyTable& keys, const Program& program, std::span<const std::string> arguments) {
  std::vector<std::string> rest(arguments.begin(), arguments.end());
  if (asks_for_help(arguments)) {
    const std::string help = requested_help(keys, program, arguments);
    std::fwrite(help.data(), 1, help.size(), stdout);
    return false;
  }
  if (std::erase(rest, "--verbose") > 0) {
    set_verbose();
  }
  TrainConfig* training = keys.train_config();
  if (training != nullptr) {
    training->job.saved_runs = std::make_shared<SavedRuns>();
  }
  UsageErrors errors;
  std::vector<ConfigFile> files;
  for (const std::string& path : take_values(rest, "--config")) {
    const std::string file = std::filesystem::exists(path) ? path : find_config(path).string();
    const bool is_saved = training != nullptr && run_folder_of(file);
    const ConfigFile config = is_saved ? saved_run(training->job, file)->config : migrate_copied_config(load_config_file(file));
    if (!errors.attempt([&] { read_config_file(keys, config); })) {
      reject_foreign_config(config);
    }
    adopt_run_folder(keys, file);
    files.push_back(config);
  }
  errors.attempt([&] { apply_overrides(keys, rest); });
  errors.throw_if_any();
  settle_recipe(keys, program.name);
  if (training != nullptr) {
    training->job.saved_runs->bundled_configs() = reconcile_bundled_configs(*training, keys, files);
    const LoadedRun loaded = find_loaded_run(*training);
    adopt_loaded_run(*training, keys, loaded);
    enable_named_validation(training->validation, keys, loaded);
    resolve_empty_share(training->validation);
  }
  keys.resolve_defaults();
  return true;
}

}  // namespace rhea
