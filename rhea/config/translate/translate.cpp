#include "rhea/config/translate/translate.h"

#include "rhea/config/other_trainers.h"
#include "rhea/config/translate/translation.h"
#include "rhea/core/error.h"
#include "rhea/core/lower_case.h"

#include <algorithm>
#include <array>

namespace rhea {
namespace {

// These trainers have too many keys to translate, so the error names the counterparts of those in the file.
void reject_untranslated_trainer(const ConfigFile& file, const std::set<std::string>& names) {
  const bool is_axolotl = names.contains("base_model") && (names.contains("datasets") || names.contains("sequence_len"));
  const bool is_factory = names.contains("model_name_or_path") && (names.contains("stage") || names.contains("finetuning_type"));
  if (!is_axolotl && !is_factory) {
    return;
  }
  std::string counterparts;
  for (const std::string& name : names) {
    if (const auto found = find_foreign_names(name); !found.empty()) {
      const ForeignNames* own = found.front();
      counterparts +=
          fmt::format("\n  {}: {}{}", name, own->key(), own->setting == own->key() ? ", with another kind of value" : "");
    }
  }
  fail_usage("{} is a config of {}, which Rhea does not translate (docs/migration.md). These of its keys have counterparts:{}",
             file.path.string(), is_axolotl ? "axolotl" : "LLaMA-Factory", counterparts);
}

// Returns "" for a config of Rhea's, or for none.
std::string trainer_of(const ConfigFile& file) {
  if (file.text.find('\r') != std::string::npos && file.text.find('\n') == std::string::npos) {
    fail_usage("{}: its lines end in CR alone; save it with LF or CRLF", file.path.string());
  }
  std::set<std::string> names;
  try {
    names = read_config_names(file);
  } catch (const UsageError&) {
    if (file.text.find("_component_") != std::string::npos || file.text.find("hf_assets_path") != std::string::npos) {
      throw;
    }
  }
  if (lower_case(file.path.extension().string()) != ".toml") {
    reject_untranslated_trainer(file, names);
    return std::ranges::any_of(names, [](const std::string& name) { return name.ends_with("._component_"); }) ? "torchtune" : "";
  }
  constexpr std::array kOfTitan = {"training.dataset", "training.dataset_path", "model.hf_assets_path", "model.tokenizer_path"};
  const bool has_its_key = std::ranges::any_of(kOfTitan, [&names](const char* name) { return names.contains(name); });
  return has_its_key && names.contains("model") && !names.contains("dataset") && !names.contains("model.path") ? "torchtitan"
                                                                                                               : "";
}

}  // namespace

std::optional<TranslatedConfig> translate_config(const ConfigFile& file) {
  const std::string trainer = trainer_of(file);
  if (trainer.empty()) {
    return std::nullopt;
  }
  return trainer == "torchtune" ? translate_torchtune(file) : translate_torchtitan(file);
}

void reject_foreign_config(const ConfigFile& file) {
  if (const std::string trainer = trainer_of(file); !trainer.empty()) {
    fail_usage("{0} is a config of {1} (docs/migration.md). Translate it first: rhea cp {0} mine.toml", file.path.string(),
               trainer);
  }
}

}  // namespace rhea
