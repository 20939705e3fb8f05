#include "rhea/train/pretraining/best_module.h"

#include "rhea/checkpoint/step_folders.h"
#include "rhea/config/recipes/indexed_config.h"
#include "rhea/config/run_config.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/log.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/storage.h"
#include "rhea/distributed/world.h"
#include "rhea/pretrained/run_checkpoint.h"
#include "rhea/train/run/bookkeeping.h"
#include "rhea/train/run/first_rank.h"
#include "rhea/train/run/identity.h"

#include <cmath>

namespace rhea {
namespace {

constexpr const char* kScoreName = "validation_loss.txt";
constexpr const char* kMeasureName = "validation_measure.txt";

struct BestModule {
  std::filesystem::path folder;
  ValidationPoint score;
};

// Returns the first line of a score. Losses are comparable only if it is the same.
std::string measure_of(const RunContext& run) {
  std::string text = run.checkpointer.identity().describe();
  const IndexedConfig plain;
  const KeyTable general = keys_of(plain);
  const KeyTable keys = keys_of(run.config);
  for (const Key& key : keys.keys()) {
    const std::string name = key.full_name();
    const bool is_own = !general.has_key(name) && changes_learning(key) && key.saved == Saved::kAsIs;
    if (is_own || name == "debug.seed" || name == "validation.share" || name == "validation.steps") {
      text += fmt::format("{} = {}\n", name, to_toml(key.field));
    }
  }
  if (run.config.validation.steps > 0) {
    text += fmt::format("examples per validation step = {}\n", run.config.validation.local_batch_size * run.world.size());
  }
  return fmt::format("{:016x}\n", xxh64(text));
}

std::optional<double> comparable_loss(const std::filesystem::path& weights, const std::string& measure) {
  const std::string text = path_exists(weights / kScoreName) ? read_file(weights / kScoreName) : "";
  return text.starts_with(measure) ? std::optional(std::stod(text.substr(measure.size()))) : std::nullopt;
}

std::vector<std::filesystem::path> with_replicas(const std::filesystem::path& own, const std::filesystem::path& job) {
  std::vector<std::filesystem::path> folders = {own};
  if (own != job) {
    folders.push_back(job);  // a run may go on with replicas, or without them
  }
  for (const auto& entry : std::filesystem::directory_iterator(job)) {
    if (entry.path().filename().string().starts_with("replica-")) {
      folders.push_back(entry.path());
    }
  }
  return folders;
}

std::optional<BestModule> best_module_among(const std::vector<std::filesystem::path>& folders, const std::string& measure,
                                            std::int64_t last_step) {
  std::optional<BestModule> best;
  for (const std::filesystem::path& folder : folders) {
    for (const std::int64_t step : list_complete_steps(folder / kBestFolderName)) {
      const std::filesystem::path weights = folder / kBestFolderName / step_folder_name(step);
      const std::optional<double> loss = comparable_loss(weights, measure);
      if (loss && step <= last_step && (!best || *loss < best->score.loss)) {
        best = BestModule{.folder = weights, .score = {.step = step, .loss = *loss}};
      }
    }
  }
  return best;
}

std::optional<BestModule> find_best_module(const RunContext& run, const std::vector<std::filesystem::path>& folders) {
  return best_module_among(folders, measure_of(run), run.state.progress.step);
}

void keep_best_of_other_measures(const RunContext& run) {
  const std::filesystem::path folder = std::filesystem::path(run.config.job.dump_folder) / kBestFolderName;
  for (const std::int64_t step : list_complete_steps(folder)) {
    const std::filesystem::path weights = folder / step_folder_name(step);
    if (!comparable_loss(weights, measure_of(run)) && !path_exists(keep_marker(weights))) {
      write_file_atomically(keep_marker(weights), "");
      warn_about("data",
                 "the examples or the objective have changed, so the best weights are chosen anew. The earlier ones stay in {}",
                 weights.string());
    }
  }
}

}  // namespace

std::vector<std::filesystem::path> folders_of_job(const TrainConfig& config) {
  const std::filesystem::path own = config.job.dump_folder;
  const bool is_replica = config.checkpoint.folder.starts_with("../");
  return with_replicas(own, is_replica ? (own / "..").lexically_normal() : own);
}

void record_validation_measure(RunContext& run) {
  if (run.config.is_indexed() && run.validation != nullptr) {
    run.checkpointer.add_file(kMeasureName, measure_of(run));
  }
}

std::filesystem::path best_module_or_newest(const std::filesystem::path& run, const std::filesystem::path& newest) {
  if (!path_exists(newest / kMeasureName)) {
    return newest;
  }
  const std::int64_t step = step_of(newest.filename().string()).value_or(0);
  const std::optional<BestModule> best = best_module_among(with_replicas(run, run), read_file(newest / kMeasureName), step);
  return best && best->score.step != step ? best->folder : newest;
}

void save_as_best(RunContext& run, const std::map<std::string, std::string>& files) {
  try {
    run.checkpointer.save_weights(run.state, std::filesystem::path(run.config.job.dump_folder) / kBestFolderName, files);
  } catch (const StorageError& error) {
    if (run.world.size() > 1) {
      throw;  // the other ranks wait in the save
    }
    warn_about("storage", "the best weights so far were not saved: {}", error.what());
  }
}

void save_module_if_best(RunContext& run, double loss) {
  const auto is_best = [&] {
    keep_best_of_other_measures(run);
    const std::optional<BestModule> best = find_best_module(run, {run.config.job.dump_folder});
    return std::isfinite(loss) && (!best || loss <= best->score.loss);
  };
  if (is_true_on_first_rank(run.world, is_best)) {
    save_as_best(run, {{kScoreName, fmt::format("{}{}\n", measure_of(run), loss)}});
  }
}

std::optional<ValidationPoint> score_of_best_module(const RunContext& run) {
  const std::optional<BestModule> best = find_best_module(run, folders_of_job(run.config));
  return best ? std::optional(best->score) : std::nullopt;
}

std::int64_t step_of_selected_weights(RunContext& run) {
  const auto is_everywhere = [&run](bool holds) {
    return all_reduce(run.world.group(), static_cast<std::int64_t>(holds), ReduceOp::kMin) != 0;
  };
  const std::int64_t checksum = weight_checksum(run.state.model);
  if (!run.config.checkpoint.enable || is_everywhere(checksum == run.checkpointer.saved_weights())) {
    return 0;
  }
  const auto [step, of_best] = run.checkpointer.best_weights();
  if (is_everywhere(checksum == of_best)) {
    return step;
  }
  const std::filesystem::path folder = std::filesystem::path(run.config.job.dump_folder) / kBestFolderName;
  const auto keep_all = [&] {
    for (const std::int64_t kept : run.world.rank() == 0 ? list_complete_steps(folder) : std::vector<std::int64_t>()) {
      write_file_atomically(keep_marker(folder / step_folder_name(kept)), "");
    }
  };
  keep_all();
  run.checkpointer.save_weights(run.state, folder, {});
  keep_all();
  return run.state.progress.step;
}

void restore_best_module(RunContext& run) {
  if (!run.config.is_indexed() || !run.config.checkpoint.enable || run.validation == nullptr || run.state.progress.stopped) {
    return;
  }
  const std::string weights = on_first_rank(run.world, [&] {
    const std::optional<BestModule> best = find_best_module(run, folders_of_job(run.config));
    return best && best->score.step != run.state.progress.step ? best->folder.string() : std::string();
  });
  if (!weights.empty()) {
    restore_model(run.state, weights);
    release_weights(run.layout);
    run.checkpointer.note_best_weights(step_of(std::filesystem::path(weights).filename().string()).value_or(0),
                                       weight_checksum(run.state.model));
    log_info("the model now has the weights with the lowest validation loss, from {}", weights);
  }
}

}  // namespace rhea
