#include "rhea/train/run/data_stages.h"

#include "rhea/checkpoint/index.h"
#include "rhea/config/run_config.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/data/loader/token_hash.h"
#include "rhea/train/run/protect_inputs.h"
#include "rhea/train/run/run_changes.h"
#include "rhea/train/run_folder.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>

namespace rhea {
namespace {

// A repeated command with another path only means that the same data has moved.
bool asks_for_stage(const StartingPoint& start, const TrainConfig& config) {
  const auto has_changed = [&start](const char* key) {
    return std::ranges::count(start.changes, key, &ChangedSetting::name) > 0;
  };
  return !start.resumes || has_changed("dataset.weights") || has_changed("training.seq_len") ||
         (has_changed("dataset.path") && is_resumed_by_name(config));
}

bool has_same_rows(const DataPosition& saved, const DataLoader& loader) {
  const DataPosition& now = loader.position();
  return saved.stream == now.stream && saved.seq_len == loader.options().seq_len &&
         (!saved.revisions.contains(kTokenSamples) || saved.revisions.at(kTokenSamples) == now.revisions.at(kTokenSamples));
}

// After that, a new epoch repeats nothing before its time.
bool has_read_everything(const DataPosition& position) {
  const auto is_through = [](const RowPlace& place) { return place.epoch > 0; };
  const auto resting = position.stage.datasets | std::views::drop(position.corpora.size());
  return std::ranges::all_of(position.corpora, is_through) && std::ranges::all_of(resting, is_through, &StagedDataset::place);
}

// Tells whether the saved run has read one of these paths in any stage, also as a part of a folder.
bool shares_a_path(const std::vector<std::string>& paths, const RunSpec& saved) {
  DatasetConfig last;
  read_saved_config(last, saved);
  return std::ranges::any_of(paths, [&](const std::string& path) {
    const std::string absolute = std::filesystem::absolute(path).lexically_normal();
    const auto overlaps = [&](const std::string& other) {
      return other == path || other == absolute || lies_within(path, other) || lies_within(other, path);
    };
    const auto had_it = [&absolute](const RecordedChange& change) {
      return change.name == "dataset.path" && change.old_value.find('"' + absolute + '"') != std::string::npos;
    };
    return std::ranges::any_of(last.path, overlaps) || std::ranges::any_of(saved.changes, had_it);
  });
}

const char* cause_of_fate(DatasetFate fate) {
  switch (fate) {
    case DatasetFate::kHasOtherSplit: return "its held-out share or its order differs now (validation.path holds nothing out)";
    case DatasetFate::kHasOtherLength: return "its documents stay whole, and training.seq_len has changed";
    case DatasetFate::kHasOtherPacking: return "its packing or framing differs now";
    default: return "it was read with other files or tokens before (dataset.weights makes each path a dataset of its own)";
  }
}

void report_fates(const std::vector<DatasetFate>& fates, const DataLoader& loader, const StartingPoint& start,
                  const TrainConfig& config, bool may_start_again) {
  const auto saved = saved_run(config.job, start.checkpoints.front() / kConfigName);
  for (std::size_t i = 0; i < fates.size(); ++i) {
    const std::vector<std::string> paths = fates.size() > 1 ? std::vector{config.dataset.path[i]} : config.dataset.path;
    const std::string name = fmt::format("{}", fmt::join(paths, ", "));
    if (fates[i] == DatasetFate::kContinues) {
      log_info("{} continues where it was, in its epoch {}", name, loader.position().corpora[i].epoch + 1);
      continue;
    }
    if (fates[i] == DatasetFate::kIsNew && !shares_a_path(paths, *saved)) {
      log_info("{} is new, and starts at its beginning", name);
      continue;
    }
    const char* cause = cause_of_fate(fates[i]);
    if (!may_start_again) {
      fail("{} cannot continue where it was: {}. To start it again, add checkpoint.exclude_from_loading=data", name, cause);
    }
    log_info("{} starts a new epoch in another order, because {}", name, cause);
  }
}

}  // namespace

bool is_pretraining(const TrainConfig& config) {
  return config.base_model().empty() && !config.is_indexed();
}

bool begin_data_stage(DataLoader& loader, const DataPosition& saved, const StartingPoint& start, const TrainConfig& config) {
  const bool has_new_tokenizer = !start.resumes && std::ranges::count(config.checkpoint.exclude_from_loading, "tokenizer") > 0;
  const bool restarts = has_new_tokenizer || std::ranges::count(start.exclude, "data") > 0;
  const bool is_stage = restarts || start.model_only || (!has_same_rows(saved, loader) && asks_for_stage(start, config));
  if (!is_stage || !is_pretraining(config)) {
    return false;
  }
  const std::vector<DatasetFate> fates = loader.begin_stage(saved, {.is_new_run = start.model_only, .restarts = restarts});
  if (!restarts) {
    report_fates(fates, loader, start, config, /*may_start_again=*/!start.resumes && has_read_everything(saved));
  }
  return true;
}

bool is_at_new_stage(const DataLoader& loader) {
  const DataPosition& position = loader.position();
  return !position.stage.datasets.empty() && position.stage.first_row == position.rows;
}

}  // namespace rhea
