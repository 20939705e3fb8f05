#include "rhea/config/spec/upgrade.h"

#include "rhea/core/files.h"

#include <algorithm>
#include <array>

namespace rhea {
namespace {

constexpr const char* kFragmentBy = "fault_tolerance.fragment_by";

// A saved config has every key of its release, so a missing one tells the age.
SavedSettings implied_settings(const RunSpec& spec) {
  constexpr auto kChatFormats = std::to_array<std::string_view>({R"("auto")", R"("chat")", R"("preference")", R"("prompt")"});
  SavedSettings implied = {{"validation.split_by", R"("position")"}, {"dataset.reader_version", "1"}};
  const bool is_saved = spec.config.path.filename() == "config.toml" && spec.settings.contains("dataset.prefetch");
  if (is_saved && std::ranges::count(kChatFormats, spec.setting("dataset.format")) > 0) {
    implied["dataset.thinking"] = R"("verbatim")";
  }
  if (spec.settings.contains("fault_tolerance.num_fragments") && spec.setting("fault_tolerance.num_fragments") != "1") {
    implied[kFragmentBy] = R"("tensors")";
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

// Pairs were read differently by the releases without validation.split_by.
DataFormat earlier_format(const RunSpec& spec) {
  if (!spec.implied.contains("validation.split_by")) {
    return DataFormat::kAuto;
  }
  if (spec.setting("dataset.format") == R"("preference")") {
    return DataFormat::kPreferenceV1;
  }
  return spec.setting("dataset.format") == R"("preference_text")" ? DataFormat::kPreferenceTextV1 : DataFormat::kAuto;
}

}  // namespace

// An earlier release may have started a run in the folder of a later one. A run on indexed examples has no keys of text.
bool needs_upgrade(const RunSpec& spec) {
  const bool has_recent_keys = spec.settings.contains("dataset.swap_values") && spec.settings.contains("dataset.reader_version");
  return spec.version < kRunSpecVersion || (spec.settings.contains("dataset.path") && !has_recent_keys);
}

void upgrade_run(RunSpec& spec) {
  spec.implied = implied_settings(spec);
  spec.settings.insert(spec.implied.begin(), spec.implied.end());
  spec.derived = released_defaults(spec);
  spec.architecture.clear();
  spec.bundled_configs.reset();

  DatasetConfig dataset;
  KeyTable keys;
  dataset.declare(keys);
  keys.allow_other_keys();
  read_config_file(keys, spec.config);
  apply_settings(keys, spec.implied);
  spec.data = upgrade_description(dataset);
  spec.data.format = earlier_format(spec);
  const std::filesystem::path schema = spec.config.path.parent_path() / kTableSchemaName;
  if (!dataset.outputs.empty() && std::filesystem::exists(schema)) {
    spec.data.table = parse_table_spec(read_file(schema));
  }
}

void upgrade_declared_kinds(RunSpec& spec) {
  constexpr const char* kName = "dataset.output_kinds";
  if (!spec.data.table || !spec.settings.contains(kName)) {
    return;
  }
  DatasetConfig dataset;
  KeyTable keys;
  dataset.declare(keys);
  apply_settings(keys, {{kName, spec.setting(kName)}});
  spec.data.table->mark_declared(dataset.output_kinds);
}

// Both came with reader version 2, as tables did.
DatasetSpec upgrade_description(const DatasetConfig& described) {
  const bool is_recent = described.reader_version > 1 || !described.outputs.empty();
  return {.measures_answers = is_recent, .checks_prompt_columns = is_recent};
}

void keep_earlier_arithmetic(KeyTable& keys, const RunSpec& saved) {
  if (saved.settings.contains(kFragmentBy) && keys.has_key(kFragmentBy) && !keys.is_given(kFragmentBy)) {
    apply_settings(keys, {{kFragmentBy, saved.settings.at(kFragmentBy)}});
  }
}

// Replicas differ in their own section, and those of DiLoCo save the batch size of a whole round.
bool can_restore_after_upgrade(const Key& key, const RunSpec& saved) {
  if (key.full_name() == "training.global_batch_size") {
    const std::string sync_steps = saved.setting("fault_tolerance.sync_steps");
    return sync_steps.empty() || sync_steps == "1";
  }
  return key.saved != Saved::kNever && key.section != "fault_tolerance";
}

}  // namespace rhea
