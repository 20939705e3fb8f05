#include "rhea/finetune/plan/folder_rules.h"

#include "rhea/checkpoint/index.h"
#include "rhea/config/child_keys.h"
#include "rhea/config/finetune_config.h"
#include "rhea/config/run_config.h"
#include "rhea/core/error.h"
#include "rhea/pretrained/provenance.h"
#include "rhea/pretrained/result_checksums.h"
#include "rhea/pretrained/result_step.h"

#include <algorithm>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// The base itself is compared when the checkpoint is loaded: it may have moved.
void require_same_adapter(const FinetuneConfig& now, const TrainConfig& config_before, const std::string& folder,
                          std::string_view advice) {
  if (!differing_keys(InChild::kMustMatch, keys_of(config_before), keys_of(now)).empty()) {
    fail_usage("{} holds a run that trains something else ({}): {}", folder, changes_of_model(config_before, now, "adapter"),
               advice);
  }
}

// Results may have been written again since the checkpoint, so their own record counts, if they have one.
ChangedSettings changed_result_settings(const ResultRecord& record, const fs::path& checkpoint, const FinetuneConfig& config) {
  if (record.settings.empty()) {
    return affecting(changed_settings(checkpoint / kConfigName, config), {Affects::kResults});
  }
  return affecting(compare_settings(record.settings, settings_of(config)), {Affects::kResults});
}

// Returns the results that a run must have written, if its record lists none.
std::vector<std::string> unlisted_files(const fs::path& checkpoint, const FinetuneConfig& config) {
  std::vector<std::string> files = {config.result_name()};
  if (!config.adapter.is_none()) {
    files.emplace_back("adapter");
    if (read_provenance(checkpoint).value_or(Provenance()).trained_tokens.empty()) {
      files.emplace_back("adapter.gguf");
    }
  }
  if (config.eval.enable && fs::exists(fs::path(config.job.dump_folder) / "eval" / "history.jsonl")) {
    files.insert(files.end(), {"eval/results.json", "eval/examples.jsonl"});
  }
  return files;
}

bool has_complete_results(const FinetuneConfig& config, const fs::path& checkpoint, std::int64_t step) {
  const fs::path run = config.job.dump_folder;
  const auto record = read_result_record(run);
  if (!record || record->step != step || record->is_being_replaced ||
      !changed_result_settings(*record, checkpoint, config).empty()) {
    return false;
  }
  const std::vector<std::string> files = record->is_of_earlier_release() ? unlisted_files(checkpoint, config) : record->files;
  return std::ranges::all_of(files, [&run](const std::string& name) { return fs::exists(run / name); }) &&
         !has_damaged_results(run);
}

bool may_renew_patience(const ChangedSetting& change) {
  return !change.name.starts_with("result.") && change.name != "eval.batch_size" && change.name != "eval.keep_best";
}

bool has_stopped_early(const FinetuneConfig& config, const fs::path& checkpoint, std::int64_t step) {
  const auto record = read_result_record(config.job.dump_folder);
  if (config.eval.patience == 0 || !record || record->step != step) {
    return false;
  }
  if (std::ranges::any_of(changed_result_settings(*record, checkpoint, config), may_renew_patience)) {
    return false;
  }
  if (record->is_of_earlier_release()) {  // it has results at a step that the same limits would let it pass
    return affecting(changed_settings(checkpoint / kConfigName, config), {Affects::kLength}).empty();
  }
  return record->has_stopped_early;
}

}  // namespace

std::unique_ptr<RunFolder> open_finetune_folder(const FinetuneConfig& config, const World& world, RunFolder::Access access) {
  const ResultRules results{.are_complete = std::bind_front(has_complete_results, std::cref(config)),
                            .has_stopped_early = std::bind_front(has_stopped_early, std::cref(config))};
  return std::make_unique<RunFolder>(config, world, std::bind_front(require_same_adapter, std::cref(config)), results, access);
}

}  // namespace rhea
