#include "rhea/train/checkpointer.h"

#include "rhea/checkpoint/step_folders.h"
#include "rhea/checkpoint/store.h"
#include "rhea/config/parse.h"
#include "rhea/config/run_config.h"
#include "rhea/config/train_config.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/storage.h"
#include "rhea/distributed/pulse.h"
#include "rhea/distributed/world.h"
#include "rhea/models/model.h"
#include "rhea/parallel/layout.h"
#include "rhea/parallel/sharded_optimizer.h"
#include "rhea/tokenizers/tokenizer.h"
#include "rhea/train/pretraining/from_pretrained.h"
#include "rhea/train/progress.h"
#include "rhea/train/run/data_stages.h"
#include "rhea/train/run/disk_space.h"
#include "rhea/train/run/run_tokenizer.h"
#include "rhea/train/run_folder.h"

#include <ATen/ops/aminmax.h>

#include <fmt/ranges.h>
#include <algorithm>
#include <cmath>
#include <vector>
#include "rhea/config/spec/recipe_files.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/config/spec/table_spec.h"
#include "rhea/core/files.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/optim/optimizer.h"
#include "rhea/pretrained/custom_model.h"
#include "rhea/train/build.h"
#include "rhea/train/checks/plain_architecture.h"
#include "rhea/train/checks/replicated_weights.h"
#include "rhea/train/checks/trained_tensors.h"
#include "rhea/train/run/complete_spec.h"
#include "rhea/train/run/read_differently.h"

namespace rhea {
namespace {

namespace fs = std::filesystem;
using Clock = std::chrono::steady_clock;

// The last update may have spoilt them: no loss has been computed with them yet.
void require_finite(const Model& model, std::int64_t step) {
  for (const Parameter& parameter : model.parameters()) {
    if (!parameter.is_trained() || parameter.kept().numel() == 0) {
      continue;
    }
    const auto [least, most] = at::aminmax(parameter.kept().detach());
    if (!std::isfinite(least.item<double>()) || !std::isfinite(most.item<double>())) {
      fail(
          "step {}: training has diverged: {} has infinite or NaN values. Nothing was saved in this step. Lower optimizer.lr and "
          "resume from the last checkpoint",
          step, parameter.name);
    }
  }
}

// Ranks that save together wait for each other without a timeout, since writing may take long. One that has stopped answering
// must still end the wait.
std::unique_ptr<Pulse> watch_writers(const World& world, const TrainConfig& config) {
  const PeerWatch* watch = world.ranks().watch();
  if (watch == nullptr) {
    return nullptr;
  }
  return std::make_unique<Pulse>(std::chrono::seconds(config.comm.train_timeout_seconds), [watch](std::chrono::seconds waited) {
    log_info("still waiting for a checkpoint to be written after {} s", waited.count());
    watch->find_silent();
  });
}

CheckpointIndex without_auxiliary(CheckpointIndex index, const fs::path& checkpoint, const Model& model) {
  for (const std::string& name : auxiliary_parameters_of(checkpoint)) {
    if (std::ranges::count(model.parameters(), name, &Parameter::name) == 0) {
      index.model.erase(name);
    }
  }
  return index;
}

void wait_for_save(CheckpointManager& manager, const World& world, const TrainConfig& config) {
  const auto pulse = manager.is_writing() ? watch_writers(world, config) : nullptr;
  manager.wait();
}

}  // namespace

Checkpointer::Checkpointer(const TrainConfig& config, const World& world, const Layout& layout, RunFolder& folder,
                           const Tokenizer& tokenizer)
    : config_(config), world_(world), layout_(layout), folder_(folder) {
  if (!config.checkpoint.enable) {
    return;
  }
  text_.config_toml = run_config_text(config);
  text_.files = tokenizer_files_of_run(config, tokenizer);
  if (!identity().stamp().empty()) {
    text_.files[RunIdentity::kFileName] = identity().json();
  }
  if (!config.job.invocation.source.empty()) {
    text_.files[kRecipeSourceName] = config.job.invocation.source;
  }
  if (const RecipeFiles files = own_recipe_files(); files.size() > 1) {
    text_.files[kRecipeFilesName] = recipe_files_text(files);
  }
}

const StartingPoint& Checkpointer::start() const {
  return folder_.start();
}

const RunIdentity& Checkpointer::identity() const {
  return folder_.identity();
}

const RunSpec& Checkpointer::spec() const {
  return folder_.spec();
}

bool Checkpointer::is_async() const {
  return config_.checkpoint.async_mode == "async";
}

fs::path Checkpointer::path_of(std::int64_t step) const {
  return (fs::path(config_.job.dump_folder) / config_.checkpoint.folder / step_folder_name(step)).lexically_normal();
}

std::optional<std::int64_t> Checkpointer::load(const TrainingState& state) {
  const auto& parameters = state.model.parameters();
  if (config_.training.dtype == "bfloat16" && std::ranges::count(parameters, at::kBFloat16, &Parameter::trained_dtype) == 0) {
    fail_usage("training.dtype=bfloat16 needs a recipe that calls prepare_model() or configure_model(), and this one does not");
  }
  require_balancing_rule(state);
  shard_optimizer(state.optimizer, state.model, layout_);
  world_.wait_for_all();  // data may have taken some ranks long
  const StartingPoint& start = folder_.start();
  while (!restore_newest(state)) {
    folder_.look_again();
  }
  if (!start.pretrained.empty()) {
    load_pretrained_weights(state.model, start.pretrained);
    state.loader.begin_stage(DataPosition(state.loader.position()),
                             {.is_new_run = true, .restarts = true});  // it may be an export
    log_info("started from {} (weights only)", start.pretrained.string());
  } else if (!start.resumes && !start.checkpoints.empty() && !config_.trains_module()) {
    require_own_architecture(start.checkpoints.front(), config_, state.model, layout_, world_.group());
  }
  complete_spec(folder_, config_, state);
  add_file(kRunSpecName, run_spec_json(spec()));
  folder_.require_work(state.progress, state.loader);
  check_disk_space(config_, state, layout_, world_, text_);
  world_.wait_for_all();
  folder_.begin(state.progress.step);
  last_due_seconds_ = state.progress.seconds;
  if (config_.checkpoint.enable) {
    manager_ = std::make_unique<CheckpointManager>(CheckpointOptions{.folder = path_of(0).parent_path(),
                                                                     .keep_latest_k = config_.checkpoint.keep_latest_k,
                                                                     .async = is_async(),
                                                                     .writers = writers()});
  }
  if (!start.resumes) {
    return std::nullopt;
  }
  const fs::path schema = fs::path(config_.job.dump_folder) / kTableSchemaName;
  if (folder_.is_writer() && spec().data.table && fs::exists(schema)) {
    write_table_schema(config_.job.dump_folder, *spec().data.table);
  }
  saved_step_ = state.progress.step;
  saved_weights_ = weight_checksum(state.model);
  return saved_step_;
}

// Returns false if another replica has deleted the selected checkpoint meanwhile.
bool Checkpointer::restore_newest(const TrainingState& state) const {
  if (folder_.start().checkpoints.empty()) {
    return true;
  }
  const fs::path& checkpoint = folder_.start().checkpoints.front();
  std::int64_t is_gone = 0;
  try {
    restore_from(state, checkpoint);
  } catch (const Error&) {
    if (fs::exists(checkpoint)) {
      throw;
    }
    is_gone = 1;
  }
  world_.wait_for_all();
  return all_reduce(world_.group(), is_gone, ReduceOp::kMax) == 0;
}

void Checkpointer::add_file(const std::string& name, std::string contents) {
  text_.files[name] = std::move(contents);
}

void Checkpointer::correct_setting(const std::string& name, const std::string& value) {
  folder_.spec().derived[name] = value;
  text_.config_toml = run_config_text(config_, {.name = name, .value = value, .default_value = {}});
  add_file(kRunSpecName, run_spec_json(spec()));
  if (folder_.is_writer()) {
    const fs::path folder = config_.job.dump_folder;
    retry_storage([&] { write_file_atomically(folder / "config.toml", text_.config_toml); });
    retry_storage([&] { write_file_atomically(folder / kRunSpecName, run_spec_json(spec())); });
  }
}

std::shared_ptr<ProcessGroup> Checkpointer::writers(const std::string& name) const {
  if (layout_.is_sharded()) {
    return world_.ranks().background_group(name);
  }
  return world_.rank() == 0 ? single_rank_group() : nullptr;
}

void Checkpointer::restore_from(const TrainingState& state, const fs::path& checkpoint) const {
  const StartingPoint& start = folder_.start();
  const auto index = folder_.index_of(checkpoint);
  if (start.model_only) {
    restore_model(state, checkpoint, without_auxiliary(*index, checkpoint, state.model));
    log_info("started from {} (weights only)", checkpoint.string());
    if (is_pretraining(config_)) {
      folder_.seek(state.loader);
    }
    return;
  }
  const bool may_restart_data = std::ranges::count(config_.checkpoint.exclude_from_loading, "data") > 0;
  const bool seeks_first = may_restart_data || is_pretraining(config_) || is_read_differently(checkpoint, config_);
  restore(state, checkpoint, *index, seeks_first ? folder_.seek(state.loader) : start.exclude);
  log_info("{} from {} after step {}", start.resumes ? "resumed" : "started", checkpoint.string(), state.progress.step);
}

Snapshot Checkpointer::snapshot_of(const TrainingState& state, bool model_only) const {
  Snapshot snapshot = gather(state, folder_.request(), model_only);
  snapshot.config_toml = text_.config_toml;
  snapshot.files = text_.files;
  if (!layout_.is_first_copy) {
    snapshot.model.clear();
    snapshot.optimizer.clear();
  }
  return snapshot;
}

// All ranks call it before they save.
void Checkpointer::check_model(const TrainingState& state) {
  require_equal_replicas(state.model, world_.group(), state.progress.step);
  if (config_.trains_module()) {
    add_file(kCustomModelName, "it is not a language model\n");
    return;
  }
  const std::string difference = difference_from_plain(config_, state.model, layout_, world_.group());
  const bool was_custom = text_.files.erase(kCustomModelName) > 0;
  text_.files.erase(kCustomProbeName);
  text_.files.erase(kAuxiliaryName);
  if (difference.empty()) {
    const auto names = is_pretraining(config_) ? added_parameters(config_, state.model) : std::vector<std::string>();
    if (!names.empty()) {
      add_file(kAuxiliaryName, fmt::format("{}\n", fmt::join(names, "\n")));
    }
    return;
  }
  add_file(kCustomModelName, difference + "\n");
  if (const std::string probe = is_pretraining(config_) ? custom_probe(state.model, layout_) : ""; !probe.empty()) {
    add_file(kCustomProbeName, probe);
  }
  if (!was_custom && world_.rank() == 0 && config_.base_model().empty()) {
    log_info("this is a custom model, which other commands open with --recipe FILE: {}", difference);
  } else if (!was_custom && world_.rank() == 0) {
    warn_about("recipe", "this is a custom model, so eval, export and the other commands will reject its checkpoints: {}",
               difference);
  }
}

void Checkpointer::save(const TrainingState& state, bool model_only, bool is_awaited) {
  const auto pulse = watch_writers(world_, config_);
  manager_->save(state.progress.step, snapshot_of(state, model_only), is_awaited);
  saved_step_ = state.progress.step;
  saved_weights_ = weight_checksum(state.model);
}

void Checkpointer::save_weights(const TrainingState& state, const fs::path& folder, std::map<std::string, std::string> files) {
  check_model(state);
  if (!weight_writers_) {
    weight_writers_ = writers("weights");
  }
  Snapshot snapshot = snapshot_of(state, /*model_only=*/true);
  snapshot.files.merge(files);
  const auto pulse = watch_writers(world_, config_);
  CheckpointManager({.folder = folder, .keep_latest_k = 1, .async = false, .writers = *weight_writers_})
      .save(state.progress.step, snapshot);
  world_.group().barrier();
  for (const std::int64_t step : list_steps(folder)) {
    const fs::path later = folder / step_folder_name(step);
    if (world_.rank() == 0 && step > state.progress.step && !path_exists(keep_marker(later))) {  // from before a resume
      retry_storage([&later] { fs::remove_all(later); });
    }
  }
}

// Does it, or notes that saving has failed.
void Checkpointer::attempt(const std::function<void()>& saving) {
  try {
    saving();
  } catch (const Error& error) {
    if (layout_.is_sharded()) {
      world_.group().require_all();  // without one of the writers, training cannot continue
    }
    warn_about("storage", "{} Training continues; Rhea will try to save again {}.", error.what(),
               !layout_.is_sharded() ? "in a minute" : "at the next checkpoint");
    failed_at_ = Clock::now();
    saved_step_ = -1;
  }
}

// Unlike a clock, progress.seconds is the same on all ranks.
bool Checkpointer::is_due_at(const Progress& progress) const {
  constexpr double kUsualMinutes = 10;
  const CheckpointConfig& config = config_.checkpoint;
  const double usual = config.keep_latest_k > 0 ? kUsualMinutes : 0;  // without rotation, these would fill the disk
  const double seconds = 60 * (config.interval_minutes < 0 ? usual : config.interval_minutes);
  return progress.step % config.interval == 0 || (seconds > 0 && progress.seconds - last_due_seconds_ >= seconds);
}

void Checkpointer::save_if_due(const TrainingState& state) {
  if (!manager_) {
    return;
  }
  const bool is_due = is_due_at(state.progress);
  // Rank 0 tries again alone, and the others do not wait for it: it must not take long then. Ranks that save together do not find
  // out in the same step that a save has failed.
  const bool tries_again = !layout_.is_sharded() && failed_at_ && is_async() && Clock::now() - *failed_at_ > retry_pause_;
  if (is_due || tries_again) {
    require_finite(state.model, state.progress.step);
  }
  if (is_due) {
    check_model(state);
  }
  if (is_due || !manager_->is_writing()) {
    attempt([&] { wait_for_save(*manager_, world_, config_); });  // throws if the last save has failed
  }
  if (is_due || tries_again) {
    failed_at_.reset();
    attempt([&] { save(state, /*model_only=*/false, /*is_awaited=*/false); });
  }
  if (is_due) {
    last_due_seconds_ = state.progress.seconds;
    world_.group().barrier();  // rank 0 may have waited for the save before this one
  }
}

std::string Checkpointer::finish(const TrainingState& state, bool run_is_complete) {
  if (!manager_ || state.progress.step == 0) {
    return {};
  }
  check_model(state);
  attempt([&] { wait_for_save(*manager_, world_, config_); });
  const bool model_only = run_is_complete && config_.checkpoint.last_save_model_only;
  if (saved_step_ != state.progress.step || model_only) {
    require_finite(state.model, state.progress.step);
    try {
      save(state, model_only, /*is_awaited=*/true);
    } catch (const StorageError& error) {
      if (!error.is_disk_full() || model_only || !run_is_complete || config_.result_name().empty()) {
        throw;
      }
      warn_about("storage", "{} Saving only the weights, without the optimizer state.", error.what());
      save(state, /*model_only=*/true, /*is_awaited=*/true);
    }
  }
  manager_->free_copy();     // the results need the memory
  world_.group().barrier();  // a large model takes rank 0 long
  return path_of(state.progress.step).string();
}

}  // namespace rhea
