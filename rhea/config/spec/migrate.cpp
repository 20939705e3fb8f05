#include "rhea/config/spec/migrate.h"

#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/json_text.h"
#include "rhea/core/json_view.h"
#include "rhea/core/text.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <optional>

namespace rhea {
namespace {

constexpr const char* kReaderVersion = "dataset.reader_version";
constexpr const char* kDisabledRules = "dataset.disabled_rules";
constexpr std::int64_t kFirstReaderOfPictures = 6;

void require_known_version(std::int64_t version, std::string_view file) {
  if (version > kFormatVersion) {
    fail("{} has version {}, but this release reads up to version {}: upgrade Rhea", file, version, kFormatVersion);
  }
}

// Replaces whole lines, so that the others keep their numbers in messages.
void replace_config_line(std::string& text, std::string_view line, std::string_view replacement) {
  for (const char* end : {"\n", "\r\n"}) {
    if (const std::size_t at = text.find(fmt::format("\n{}{}", line, end)); at != std::string::npos) {
      text.replace(at + 1, line.size(), replacement);
    }
  }
}

void remove_setting(RunSpec& spec, const std::string& name) {
  replace_config_line(spec.config.text, fmt::format("{} = {}", name.substr(name.find('.') + 1), spec.setting(name)), "");
  spec.settings.erase(name);
  spec.derived.erase(name);
}

DatasetConfig dataset_of_settings(const SavedSettings& settings, const std::string& name) {
  DatasetConfig dataset;
  KeyTable keys;
  dataset.declare(keys);
  if (settings.contains(name)) {
    apply_settings(keys, {{name, settings.at(name)}});
  }
  return dataset;
}

// A saved config has every key of its release, so a missing one tells the age.
SavedSettings implied_settings(const RunSpec& spec) {
  constexpr auto kChatFormats = std::to_array<std::string_view>({R"("auto")", R"("chat")", R"("preference")", R"("prompt")"});
  SavedSettings implied = {{"validation.split_by", R"("position")"}};
  const bool is_saved = spec.config.path.filename() == "config.toml" && spec.settings.contains("dataset.prefetch");
  if (is_saved && std::ranges::count(kChatFormats, spec.setting("dataset.format")) > 0) {
    implied["dataset.thinking"] = R"("verbatim")";
  }
  std::erase_if(implied, [&spec](const auto& entry) { return spec.settings.contains(entry.first); });
  return implied;
}

// A value that was a default of the recipe in some release counts as derived. Full fine-tunes began with LoRA's rate.
SavedSettings released_defaults(const RunSpec& spec) {
  constexpr std::array kDefaults = {std::pair("optimizer.lr", 5e-4), std::pair("lr_scheduler.decay_ratio", 0.5)};
  SavedSettings derived;
  for (const auto& [name, value] : kDefaults) {
    if (spec.setting(name) == to_toml(Value(value))) {
      derived[name] = spec.setting(name);
    }
  }
  return derived;
}

// A format that was detected stays unknown.
void run_from_version_0(RunSpec& spec) {
  spec.implied = implied_settings(spec);
  spec.settings.insert(spec.implied.begin(), spec.implied.end());
  spec.derived = released_defaults(spec);
  const std::filesystem::path schema = spec.config.path.parent_path() / kTableSchemaName;
  if (!dataset_of_settings(spec.settings, "dataset.outputs").outputs.empty() && std::filesystem::exists(schema)) {
    spec.data.table = parse_table_spec(read_file(schema));
  }
}

// Pairs had a reader of their own, whose formats end in _v1.
void replace_first_pair_format(RunSpec& spec) {
  const std::string stored = spec.setting("dataset.format");
  if (!stored.ends_with("_v1\"")) {
    return;
  }
  const std::string format = stored.substr(0, stored.rfind('_')) + '"';
  replace_config_line(spec.config.text, "format = " + stored, "format = " + format);
  spec.settings["dataset.format"] = format;
}

bool keeps_pictures_as_text(std::string_view disabled_rules) {
  return disabled_rules.find("pictures") != std::string_view::npos;
}

void replace_disabled_rules(RunSpec& spec) {
  const std::string stored = spec.setting(kDisabledRules);
  if (keeps_pictures_as_text(stored)) {
    replace_config_line(spec.config.text, "disabled_rules = " + stored, "read_pictures = false");
    spec.settings["dataset.read_pictures"] = "false";
  }
  remove_setting(spec, kDisabledRules);
}

void run_from_version_1(RunSpec& spec) {
  replace_first_pair_format(spec);
  replace_disabled_rules(spec);
  spec.may_be_read_differently = true;
  spec.data.has_pictures = parse_number<std::int64_t>(spec.setting(kReaderVersion)) >= kFirstReaderOfPictures;
  remove_setting(spec, kReaderVersion);
  remove_setting(spec, "fault_tolerance.fragment_by");
  remove_setting(spec, "dataset.swap_values");
  if (spec.data.table) {
    spec.data.table->mark_declared(dataset_of_settings(spec.settings, "dataset.output_kinds").output_kinds);
  }
}

// A release without run_spec.json may have started a run in the folder of a later one. Only runs on text have these keys.
bool is_older_than_spec(const RunSpec& spec) {
  const bool is_classifier = spec.settings.contains("classifier.prompt_rows");
  return !is_classifier && spec.settings.contains("dataset.path") && !spec.settings.contains("dataset.constrain_copies");
}

// Returns its version; 0: the config has no such file.
std::int64_t read_spec_file(RunSpec& spec) {
  const std::filesystem::path path = spec.config.path.parent_path() / kRunSpecName;
  if (!std::filesystem::exists(path) || is_older_than_spec(spec)) {
    return 0;
  }
  std::int64_t version = 0;
  try {
    const JsonFile file(path);
    version = file.top()["version"].integer(0, INT64_MAX);
    if (version <= kFormatVersion) {
      parse_run_spec(file.top(), spec);
    }
  } catch (const InputError& error) {
    fail("{}. Each of the run's checkpoints has a copy of {}", error.what(), kRunSpecName);
  }
  require_known_version(version, path.string());
  return version;
}

void description_from_version_1(const JsonView& stored, nlohmann::ordered_json& json) {
  const std::optional<JsonView> spec = stored.find("result.spec");
  json["result.spec"]["has_pictures"] = stored.has(kReaderVersion) && stored[kReaderVersion].number() >= kFirstReaderOfPictures;
  json["result.spec"]["rates_guessed_kinds"] = !spec || !spec->boolean("has_robust_confidence", false);
  if (stored.has(kDisabledRules) && keeps_pictures_as_text(stored[kDisabledRules].to_json())) {
    json["dataset.read_pictures"] = false;
  }
  if (const std::string format(stored.string("dataset.format", "")); format.ends_with("_v1")) {
    json["dataset.format"] = format.substr(0, format.rfind('_'));
  }
}

}  // namespace

void read_stored_run(RunSpec& spec) {
  if (spec.config.path.extension() == ".toml") {
    spec.settings = read_toml_values(spec.config.path.string(), spec.config.text);
  }
  const std::int64_t version = read_spec_file(spec);
  if (version < 1) {
    run_from_version_0(spec);
  }
  if (version < 2) {
    run_from_version_1(spec);
  }
}

ConfigFile migrate_copied_config(ConfigFile config) {
  for (const char* line :
       {"reader_version = 5", "reader_version = 7", "disabled_rules = []", "swap_values = 0.0", R"(fragment_by = "bytes")"}) {
    replace_config_line(config.text, line, "");
  }
  return config;
}

std::string migrate_description(const JsonView& description) {
  const std::optional<JsonView> spec = description.find("result.spec");
  const std::int64_t version = spec && spec->has("version") ? (*spec)["version"].integer(0, INT64_MAX) : 1;
  require_known_version(version, description.file());
  auto json = parse_ordered_json(description.to_json());
  if (version < 2 && description.has("result.recipe")) {
    description_from_version_1(description, json);
  }
  return dump_json(json);
}

bool can_continue_prediction(const JsonView& progress) {
  const auto has = [&progress](const char* feature) { return progress.boolean(feature, false); };
  return progress.has("version") || (has("keeps_layout") && has("has_notes") && has("completes_drafts"));
}

}  // namespace rhea
