// Each replica selects the best step from its own scores, so a near tie can go different ways on different hardware. A replica
// that sends its state holds a copy of it and of the best weights, which the memory plan does not count. The metrics.jsonl of one
// that rejoins lacks the steps that it missed.
#include "rhea/ft/finetune/finetune_replicas.h"

#include "rhea/checkpoint/step_folders.h"
#include "rhea/checkpoint/store.h"
#include "rhea/checkpoint/write_folder.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/storage.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/data/loader/token_hash.h"
#include "rhea/finetune/selection/selection_files.h"
#include "rhea/models/model.h"
#include "rhea/pretrained/provenance.h"
#include "rhea/train/mixed_precision.h"
#include "rhea/train/run_folder.h"

#include <algorithm>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// A state has no subfolders, so the best weights travel as "best.NAME.copy". With that suffix, check_files() verifies them.
constexpr std::string_view kHistoryCopy = "history.copy";
constexpr std::string_view kBestPrefix = "best.";
constexpr std::string_view kCopySuffix = ".copy";

std::string best_copy_name(std::string_view name) {
  return fmt::format("{}{}{}", kBestPrefix, name, kCopySuffix);
}

void adopt_best_weights(const fs::path& state, const fs::path& best) {
  const fs::path index_copy = state / best_copy_name(kIndexName);
  std::int64_t step = -1;
  if (fs::exists(index_copy)) {
    const CheckpointIndex index = parse_index(read_file(index_copy), index_copy.string());
    step = index.step;
    write_folder(best / step_folder_name(step), [&](const fs::path& unfinished) {
      for (const auto& [name, record] : index.files) {
        copy_contents(state / best_copy_name(name), unfinished / name);
      }
      copy_contents(index_copy, unfinished / kIndexName);
    });
  }
  for (const std::int64_t other : list_steps(best)) {
    const fs::path path = best / step_folder_name(other);
    if (other != step && !fs::exists(keep_marker(path))) {
      fs::remove_all(path);
    }
  }
}

std::string describe_base(const Provenance& plan, const Model& model) {
  return fmt::format("the base model's fingerprint = {}\ntraining.mixed_precision_param = {}\n", plan.base_fingerprint,
                     precision_name(model));
}

// Each replica decides from its own copy of these examples which step is best, and when to end.
std::string describe_held_out(const DataLoader* validation) {
  if (validation == nullptr) {
    return "";
  }
  return fmt::format("held-out tokens = hash {:016x}\n", hash_of_tokens(validation->corpora()));
}

// A replica that resumes a run of an earlier release can have another cap than one that starts with an empty folder.
std::string describe_chosen_epochs(const DatasetConfig& dataset, const DataLoader& loader) {
  if (dataset.epochs >= 0) {
    return "";
  }
  return fmt::format("the epochs chosen in the run's folder = {}\n", loader.options().epochs);
}

}  // namespace

ReplicaEvaluator::ReplicaEvaluator(const FinetuneReplicaConfig& config, const Pretrained& base, const FinetuneParts& parts,
                                   RunFolder& folder, ReplicaMesh& mesh)
    : config_(&config), base_(&base), parts_(parts), folder_(&folder), mesh_(&mesh) {
  resume();
}

void ReplicaEvaluator::resume() {
  mesh_->alone([this] {
    evaluator_ = std::make_unique<HeldOutEvaluator>(build_held_out_evaluator(*config_, *base_, parts_));
    evaluator_->resume();
  });
  parts_.state.progress.stopped_early = evaluator_->is_out_of_patience();
}

void ReplicaEvaluator::evaluate_if_due() {
  mesh_->alone([this] { evaluator_->evaluate_if_due(); });
  parts_.state.progress.stopped_early = evaluator_->is_out_of_patience();
}

std::map<std::string, std::string> ReplicaEvaluator::files() const {
  const fs::path run = config_->job.dump_folder;
  std::map<std::string, std::string> files;
  if (fs::exists(run / kHistoryName)) {
    files.emplace(kHistoryCopy, read_file(run / kHistoryName));
  }
  const std::vector<std::int64_t> steps = list_complete_steps(run / kBestName);
  if (!steps.empty()) {
    const fs::path best = run / kBestName / step_folder_name(std::ranges::max(steps));
    for (const auto& [name, record] : read_checkpoint_index(best).files) {
      files.emplace(best_copy_name(name), read_file(best / name, record.bytes));
    }
    files.emplace(best_copy_name(kIndexName), read_file(best / kIndexName));
  }
  return files;
}

// Leaves the folder as if this replica had trained up to here, and resumes from it.
void ReplicaEvaluator::adopt(const fs::path& state) {
  const fs::path run = config_->job.dump_folder;
  adopt_best_weights(state, run / kBestName);
  if (fs::exists(state / kHistoryCopy)) {
    write_file_atomically(run / kHistoryName, read_file(state / kHistoryCopy));
  } else {
    fs::remove(run / kHistoryName);
  }
  parts_.checkpointer.finish(parts_.state, /*run_is_complete=*/false);
  folder_->look_again();
  resume();
}

std::unique_ptr<Replicas> build_replicas(const FinetuneReplicaConfig& config, const Provenance& plan, RunContext& run,
                                         ReplicaMesh& mesh, LrSchedule& schedule, ReplicaEvaluator& evaluator,
                                         std::function<StepTotals(std::span<const Microbatch>)> compute,
                                         std::function<Update(const StepTotals&)> update) {
  ReplicaOptions options = replica_options(config, config.fault_tolerance);
  options.settings = shared_settings(config) + describe_base(plan, run.state.model) + describe_held_out(run.validation);
  options.settings += describe_chosen_epochs(config.dataset, run.state.loader);
  options.has_own_checkpoints = true;
  StepFunctions functions = step_functions(run, schedule, std::move(compute), std::move(update));
  functions.update = [&evaluator, replay = std::move(functions.update)](const StepTotals& totals) {
    replay(totals);
    evaluator.evaluate_if_due();
  };
  functions.files = [&evaluator] { return evaluator.files(); };
  functions.adopt_files = [&evaluator](const fs::path& state) { evaluator.adopt(state); };
  auto replicas = std::make_unique<Replicas>(std::move(options), run.world, mesh, run.layout, run.state, std::move(functions));
  if (config.checkpoint.load_step >= 0) {
    replicas->allow_repeating_steps();
  }
  return replicas;
}

}  // namespace rhea
