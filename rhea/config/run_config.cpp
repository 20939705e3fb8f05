#include "rhea/config/run_config.h"

#include "rhea/config/finetune_recipes.h"
#include "rhea/config/parse.h"
#include "rhea/config/train_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// Patterns are paths too; names (of a template) and URLs are not.
std::string absolute(const std::string& path) {
  const bool is_path = fs::exists(path) || path.find_first_of("/*?[") != std::string::npos;
  const bool is_address = path.find("://") != std::string::npos;
  return is_path && !is_address ? fs::absolute(path).lexically_normal().string() : path;
}

std::string saved_value(const Key& key) {
  if (key.saved == Saved::kPathOrName) {
    const std::string& text = *std::get<std::string*>(key.field);
    return to_toml(Value(fs::exists(text) ? absolute(text) : text));
  }
  if (key.saved == Saved::kAbsolutePath) {
    if (auto* const* path = std::get_if<std::string*>(&key.field)) {
      return to_toml(Value(absolute(**path)));
    }
    if (auto* const* paths = std::get_if<std::vector<std::string>*>(&key.field)) {
      std::vector<std::string> texts;
      std::transform((*paths)->begin(), (*paths)->end(), std::back_inserter(texts), absolute);
      return to_toml(Value(texts));
    }
  }
  return to_toml(key.field);
}

std::string section_text(const KeyTable& keys, const std::string& section, bool as_saved) {
  std::string text = fmt::format("[{}]\n", section);
  for (const Key& key : keys.keys()) {
    if (key.section == section && !(as_saved && key.saved == Saved::kNever)) {
      text += fmt::format("{} = {}\n", key.name, as_saved ? saved_value(key) : to_toml(key.field));
    }
  }
  return text;
}

std::string text_of(const KeyTable& keys, bool as_saved) {
  std::string text;
  for (const SectionHelp& section : keys.sections()) {
    text += (text.empty() ? "" : "\n") + section_text(keys, section.name, as_saved);
  }
  return text;
}

}  // namespace

std::string to_toml(const KeyTable& keys) {
  return text_of(keys, /*as_saved=*/false);
}

KeyTable keys_of(const TrainConfig& config) {
  KeyTable keys;
  const_cast<TrainConfig&>(config).declare(keys);  // a table can also set the fields; this one does not
  return keys;
}

std::string run_config_text(const TrainConfig& config) {
  const Invocation& invocation = config.job.invocation;
  const KeyTable keys = keys_of(config);
  std::string text = invocation.command.empty() ? "" : fmt::format("# {}\n\n", invocation.command);
  text += text_of(keys, /*as_saved=*/true);
  for (const auto& [name, section] : invocation.sections) {  // those that the user's own recipe adds
    text += keys.has_section(name) ? "" : "\n" + section;
  }
  return text;
}

void note_invocation(const KeyTable& keys, const std::string& program) {
  Invocation* invocation = keys.invocation();
  if (invocation == nullptr) {
    return;
  }
  const char* command = std::getenv("RHEA_COMMAND");
  invocation->command = command != nullptr ? command : program;
  for (const SectionHelp& section : keys.sections()) {
    invocation->sections.emplace_back(section.name, section_text(keys, section.name, /*as_saved=*/true));
  }
}

bool changes_learning(const Key& key) {
  constexpr std::string_view kLearning[] = {"model",    "adapter",   "tokenizer",    "dataset",
                                            "training", "optimizer", "lr_scheduler", "debug"};
  constexpr std::string_view kHarmless[] = {"dataset.cache_folder", "dataset.prefetch"};
  const auto is_in = [](const auto& names, std::string_view name) {
    return std::find(std::begin(names), std::end(names), name) != std::end(names);
  };
  return (is_in(kLearning, key.section) || find_finetune_recipe(key.section) != nullptr) && !is_in(kHarmless, key.full_name());
}

std::vector<std::string> changed_settings(const KeyTable& before, const KeyTable& now) {
  std::vector<std::string> changed;
  for (std::size_t i = 0; i < now.keys().size(); ++i) {
    const Key& key = now.keys()[i];
    const std::string value = saved_value(key), old_value = saved_value(before.keys()[i]);
    if (value != old_value && changes_learning(key)) {
      changed.push_back(fmt::format("{} = {} (was {})", key.full_name(), value, old_value));
    }
  }
  return changed;
}

std::optional<fs::path> run_folder_of(const fs::path& config) {
  if (config.filename() != "config.toml") {
    return std::nullopt;
  }
  fs::path folder = config.has_parent_path() ? config.parent_path() : fs::path(".");
  if (fs::exists(folder / "index.json")) {  // a checkpoint's
    folder = fs::absolute(folder).lexically_normal().parent_path().parent_path();
  }
  return fs::exists(folder / "metrics.jsonl") ? std::optional(folder) : std::nullopt;
}

void adopt_run_folder(KeyTable& keys, const fs::path& config) {
  const auto folder = run_folder_of(config);
  if (!folder || !keys.has_key("job.dump_folder")) {
    return;
  }
  keys.require_key("job", "dump_folder", config.string()).set(folder->string(), config.string());
  for (const Key& key : keys.keys()) {
    if (key.saved == Saved::kNever) {
      keys.require_key(key.section, key.name, "").set_from_text(key.default_value, "");
    }
  }
}

}  // namespace rhea
