#include "rhea/train/run/complete_spec.h"

#include "rhea/config/child_keys.h"
#include "rhea/config/finetune_config.h"
#include "rhea/config/pretrain_config.h"
#include "rhea/config/run_config.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/config/train_config.h"
#include "rhea/core/log.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/hub/hub.h"
#include "rhea/models/model.h"
#include "rhea/pretrained/configured_model.h"
#include "rhea/train/builders/dataset.h"
#include "rhea/train/progress.h"
#include "rhea/train/run/data_stages.h"
#include "rhea/train/run/run_changes.h"
#include "rhea/train/run_folder.h"
#include "rhea/train/training_state.h"

#include <fmt/ranges.h>

namespace rhea {
namespace {

constexpr const char* kHeadsName = "heads";

// The same tensors can be divided into other heads, which no key shows if a recipe builds its own model.
void require_same_heads(const RunSpec& saved, std::int64_t heads, const std::string& folder) {
  if (saved.architecture.contains(kHeadsName) && saved.architecture.at(kHeadsName) != heads) {
    fail_usage("{} holds a model with heads = {}, but this one has {}: keep its shape, or start anew in another job.dump_folder",
               folder, saved.architecture.at(kHeadsName), heads);
  }
}

// Equal tensors may mean another model, and other values the same one: model.dim=0 stands for the flavor's.
void require_matching_keys(const RunSpec& saved, const TrainConfig& config, const std::string& folder) {
  const ModelConfig* now = config.architecture();
  if (now == nullptr || now->custom || !saved.settings.contains("model.flavor")) {
    return;
  }
  ModelConfig model;
  read_saved_config(model, saved);
  const KeyTable saved_keys = key_table_of(model);
  ModelConfig before = *now;
  copy_keys(InChild::kMustMatch, saved_keys, key_table_of(before), [](const Key& /*key*/) { return true; });
  if (configured_model_args(before, config.training.seq_len) != configured_model_args(*now, config.training.seq_len)) {
    std::vector<std::string> names;
    std::ranges::transform(differing_keys(InChild::kMustMatch, saved_keys, keys_of(config)), std::back_inserter(names),
                           &ChangedSetting::name);
    fail_usage("{} holds a model with another {}: keep it, or start anew in another job.dump_folder", folder,
               fmt::join(names, " and "));
  }
  if (const ChangedSettings changes = differing_keys(InChild::kFromCheckpoint, saved_keys, keys_of(config)); !changes.empty()) {
    log_warning("the weights of {} now run with {}, and need training to adapt", folder, describe(changes));
  }
}

// A recipe may have changed [dataset] after parsing it. A fine-tune's plan has derived its table anew.
void drop_stale_decisions(DatasetSpec& data, const TrainConfig& config) {
  if (config.dataset.format == "text" ? data.format == DataFormat::kText : current_spec(config.dataset) != nullptr) {
    return;
  }
  data.forget_files();
  if (config.base_model().empty() || !(is_table(config.dataset) || refines_task(config.dataset))) {
    data.table.reset();
  }
}

void add_row_lengths(const TokenCorpus& corpus, RowLengths& longest) {
  for (std::int64_t row = 0; row < corpus.num_documents(); ++row) {
    const TargetSpan targets = corpus.targets(row);
    std::int64_t end = std::visit([](const auto& ids) -> std::int64_t { return std::ssize(ids); }, corpus.tokens(row).ids());
    while (end > 0 && !targets[end - 1]) {
      --end;
    }
    std::int64_t begin = end;
    while (begin > 0 && targets[begin - 1]) {
      --begin;
    }
    longest.prompt = std::max(longest.prompt, begin);
    longest.response = std::max(longest.response, end - begin);
  }
}

// A run that began without these lengths keeps its decoding. So does its child, whose own rows may be few and short.
void measure_rows(DatasetSpec& data, const TrainConfig& config, const DataLoader& loader, bool resumes) {
  const bool is_first_round = !resumes && spec_of(config.dataset).earlier.table.outputs.empty();
  if (!is_table(config.dataset)) {
    data.longest = {};
  } else if (is_first_round || data.longest.response > 0) {
    for (const auto& corpus : loader.corpora()) {
      add_row_lengths(*corpus, data.longest);
    }
  }
}

// A resume and an evaluation then read what the run did, also after the hub has moved on. A stream's position has its commits.
void pin_hub_names(DatasetSpec& data, const TrainConfig& config) {
  std::vector<std::string> names = config.dataset.streaming ? std::vector<std::string>() : config.dataset.path;
  if (config.validation.enable) {
    std::ranges::copy(config.validation.path, std::back_inserter(names));
  }
  std::erase_if(names, std::not_fn(is_hub_dataset));
  if (!config.teacher().empty()) {
    names.push_back(config.teacher());
  }
  for (const std::string& name : names) {
    if (const std::string commit = data.hub_commits.contains(name) ? "" : hub_commit_of(name); !commit.empty()) {
      data.hub_commits[name] = commit;
    }
  }
}

void record_changes(RunSpec& spec, const RunFolder& folder, const TrainConfig& config, const TrainingState& state) {
  const StartingPoint& start = folder.start();
  const auto saved = find_saved_run(config.job, start.checkpoints.front());
  spec.changes = saved != nullptr ? saved->changes : std::vector<RecordedChange>();
  spec.data_starts = saved != nullptr ? saved->data_starts : std::vector<DataStart>();
  ChangedSettings changes = is_at_new_stage(state.loader) ? start.changes : without_moved_inputs(start.changes, config);
  changes = affecting(changes, {Affects::kTraining, Affects::kLength});
  std::ranges::move(reward_change(folder.identity(), start.checkpoints.front()), std::back_inserter(changes));
  for (const ChangedSetting& change : changes) {
    spec.changes.push_back(
        {.step = state.progress.step, .name = change.name, .value = change.value, .old_value = change.old_value});
  }
}

// A plain resume adds nothing, since the steps before it lead to its position.
void record_data_start(RunSpec& spec, const StartingPoint& start, const TrainConfig& config, const TrainingState& state) {
  const DataLoader& loader = state.loader;
  const bool has_same_batch =
      !spec.data_starts.empty() && spec.data_starts.back().global_batch_size == loader.global_batch_size();
  if (!has_same_batch || is_at_new_stage(loader) || std::ranges::count(start.exclude, "data") > 0) {
    spec.data_starts.push_back({.step = state.progress.step,
                                .global_batch_size = loader.global_batch_size(),
                                .is_unpacked = loader.options().packing == Packing::kNone && config.dataset.packing != "none",
                                .position = to_json(loader.position())});
  }
}

}  // namespace

void complete_spec(const RunFolder& folder, const TrainConfig& config, const TrainingState& state) {
  RunSpec& spec = folder.spec();
  drop_stale_decisions(spec.data, config);
  pin_hub_names(spec.data, config);
  measure_rows(spec.data, config, state.loader, folder.start().resumes);
  if (config.dataset.epochs < 0 && !state.loader.is_streaming()) {
    spec.data.epochs = choose_epochs(config.dataset, state.loader.corpora(), state.loader.options());
  }
  spec.architecture = {{kHeadsName, state.model.shape().heads}};
  const StartingPoint& start = folder.start();
  if (start.resumes) {
    record_changes(spec, folder, config, state);
  }
  record_data_start(spec, start, config, state);
  if (const auto saved = start.checkpoints.empty() ? nullptr : find_saved_run(config.job, start.checkpoints.front())) {
    const std::string& source = start.resumes ? config.job.dump_folder : config.checkpoint.initial_load_path;
    require_same_heads(*saved, state.model.shape().heads, source);
    require_matching_keys(*saved, config, source);
  }
}

}  // namespace rhea
