#include "rhea/train/plan/training_run.h"

#include "rhea/checkpoint/reader.h"
#include "rhea/config/finetune_config.h"
#include "rhea/config/spec/dataset_spec.h"
#include "rhea/core/error.h"
#include "rhea/core/hash.h"
#include "rhea/core/log.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/random.h"
#include "rhea/core/shell_word.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/storage.h"
#include "rhea/ops/random/generator.h"
#include "rhea/pretrained/added_parameters.h"
#include "rhea/pretrained/provenance.h"
#include "rhea/pretrained/result_step.h"
#include "rhea/train/checks/non_finite.h"
#include "rhea/train/checks/plain_architecture.h"
#include "rhea/train/checks/trained_tensors.h"
#include "rhea/train/objectives/replay.h"
#include "rhea/train/objectives/step_counts.h"
#include "rhea/train/pretraining/timed_steps.h"
#include "rhea/train/run_length.h"
#include "rhea/train/step.h"

#include <ATen/ops/from_blob.h>
#include <fmt/ranges.h>
#include <algorithm>
#include <exception>
#include <utility>

namespace rhea {
namespace {

Budget budget_of(const TrainConfig& config, const Model& model, const DataLoader& loader) {
  if (config.dataset.format == "prompt") {
    return build_budget(config.training);  // the tokens of a step depend on what it generates
  }
  return build_budget(config.training, model, loader.options().world);
}

// Returns false if the checkpoint has no state of that name.
bool restore_recipe_state(const TrainingState& state, const RunFolder& folder, const std::string& suffix) {
  const auto is_other = [&suffix](const auto& entry) { return !entry.first.ends_with(suffix); };
  const std::filesystem::path& checkpoint = folder.start().checkpoints.front();
  CheckpointIndex index = *folder.index_of(checkpoint);
  index.model.clear();
  std::erase_if(index.optimizer, is_other);
  if (index.optimizer.empty()) {
    return false;
  }
  Snapshot own = gather(state);
  own.model.clear();
  std::erase_if(own.optimizer, is_other);
  copy_tensors(checkpoint, index, own);
  return true;
}

void warn_of_dropped_state(const Optimizer& optimizer, const RunFolder& folder) {
  if (!folder.start().resumes) {
    return;
  }
  TensorMap registered;
  for (const auto& read : optimizer.recipe_state()) {
    registered.merge(read());
  }
  const auto index = folder.index_of(folder.start().checkpoints.front());
  for (const auto& [name, record] : index->optimizer) {
    if (name.find(kRecipeStateMark) != std::string::npos && !registered.contains(name)) {
      warn_about("recipe", "this recipe does not register the saved state {}, which later checkpoints will lack", name);
      return;
    }
  }
}

void require_validation_objective(const RunContext& run) {
  if (run.config.is_indexed() && run.validation != nullptr && is_default_objective(run.objective)) {
    fail_usage("validation needs the recipe's objective: assign it to run.context().objective before the loop");
  }
}

// bf16 has eight significant bits, so 256 + 1 is 256. A run that has begun keeps its batch.
void require_summable_gradients(const RunContext& run, std::size_t microbatches) {
  constexpr std::size_t kMostInBfloat16 = 256;
  if (run.config.training.dtype == "bfloat16" && microbatches > kMostInBfloat16 && run.state.progress.step == 0) {
    fail_usage(
        "each rank sums the gradients of {} microbatches, but in bfloat16 those after the first {} are rounded away. Raise "
        "training.local_batch_size, lower training.global_batch_size, or leave out training.dtype",
        microbatches, kMostInBfloat16);
  }
}

std::shared_ptr<const ReplayDecision> decide_replay(const TrainingPlan& plan, Model& base) {
  if (plan.replay() == nullptr) {
    return std::make_shared<const ReplayDecision>();
  }
  auto decision = std::make_shared<const ReplayDecision>(plan.replay()->decide(base, plan.world().group()));
  log_info("{}", decision->line);
  return decision;
}

TokenMixing fit_data_to_model(const TrainingPlan& plan, const DataLoaders& loaders, TrainableModel& model) {
  const TokenMixing mixing = plan.config().is_indexed() ? TokenMixing() : find_token_mixing(*model, model.layout());
  if (mixing.crosses_documents && refines_task(plan.config().dataset)) {
    fail_usage(
        "the model mixes tokens across documents, so it cannot train on pairs or completions, which share their sequences");
  }
  if (mixing.crosses_documents) {
    unpack_sequences(loaders.training(), loaders.validation(), plan.folder());
  }
  return mixing;
}

// Padding fills the last step of the epochs.
std::int64_t count_examples(std::span<const Microbatch> microbatches) {
  std::int64_t count = 0;
  for (const Microbatch& microbatch : microbatches) {
    count += std::ssize(microbatch.examples);
  }
  return count;
}

// No other program computes with them, so they must not go unmentioned.
void announce_added_parameters(const TrainConfig& config, const Model& model) {
  const auto names = config.base_model().empty() ? std::vector<std::string>() : added_parameters(config, model);
  if (names.empty()) {
    return;
  }
  if (RunFeatures(config).has(RunFeature::kMergedModel)) {
    fail_usage("result.merged_model cannot be used with the recipe's parameter {}: merge with rhea export afterwards", names[0]);
  }
  if (log_rank() == 0) {
    warn_about("recipe",
               "{}/ cannot hold the recipe's {}, so the result has them in {}. Rhea's commands run the language model alone",
               config.result_name(), fmt::join(names, ", "), kAddedParametersName);
    if (const auto earlier = std::filesystem::path(config.base_model()) / kAddedParametersName; path_exists(earlier)) {
      warn_about("recipe", "{} is not loaded: {} began with the recipe's initial values, unless the recipe loads that file",
                 earlier.string(), fmt::join(names, ", "));
    }
  }
}

}  // namespace

TrainingRun::TrainingRun(const TrainingPlan& plan, const DataLoaders& loaders, TrainableModel& model, Optimizer& optimizer,
                         Optimizer* outer_optimizer)
    : plan_(&plan),
      schedule_(build_lr_schedule(plan.config().lr_scheduler, plan.config().training.steps)),
      guard_(build_outlier_guard(plan.config().optimizer)),
      budget_(budget_of(plan.config(), *model, loaders.training())),
      state_{.model = *model,
             .optimizer = optimizer,
             .progress = progress_,
             .loader = loaders.training(),
             .precision = model.precision(),
             .guard = guard_.get(),
             .base = plan.config().base_model().empty() ? "" : frozen_fingerprint(*model),
             .outer_optimizer = outer_optimizer},
      replay_(decide_replay(plan, *model)),
      mixing_(fit_data_to_model(plan, loaders, model)),
      context_(plan.folder(),
               {plan.config(), plan.world(), model.layout(), plan.tokenizer(), state_, budget_, loaders.validation()}),
      probed_hooks_(model->hooks().size()) {
  announce_added_parameters(plan.config(), *model);
  for (const auto& [name, contents] : plan.checkpoint_files()) {
    context_.checkpointer.add_file(name, contents);
  }
  context_.log.set_replay_line(replay_->line);
  if (plan.replay() != nullptr && !plan.replay()->batches.empty()) {
    context_.checkpointer.add_file(kReplayWeightName, fmt::to_string(replay_->replay != nullptr ? replay_->replay->weight() : 0));
  }
}

// NOLINTNEXTLINE(bugprone-unsafe-to-allow-exceptions): it never throws during unwinding
TrainingRun::~TrainingRun() noexcept(false) {
  if (std::uncaught_exceptions() > 0) {
    return;
  }
  if (!context_.log.is_finished()) {
    fail("the recipe has not called end_run(run) after its loop, so its last steps are not saved");
  }
  const TrainConfig& config = context_.config;
  const bool owes_results = !config.result_name().empty() && !progress_.stopped && !stop_requested();
  if (owes_results && context_.world.rank() == 0 && read_result_step(config.job.dump_folder) != progress_.step) {
    warn_about("recipe", "{}/ was not written: a recipe does that with write_results() after end_run()", config.result_name());
  }
}

double TrainingRun::learning_rate() const {
  return context_.config.optimizer.lr * schedule_.factor(progress_.schedule_step);
}

void TrainingRun::register_state(const std::string& name, std::vector<NamedTensor>& tensors) {
  add_state(name, [name, &tensors] {
    TensorMap named;
    for (const NamedTensor& tensor : tensors) {
      if (!named.emplace(tensor.name, tensor.tensor).second) {
        fail("register_state: {:?} has two tensors named {:?}", name, tensor.name);
      }
    }
    return named;
  });
}

void TrainingRun::register_state(const std::string& name, at::Tensor& tensor) {
  add_state(name, [&tensor] { return TensorMap{{"value", tensor}}; });
}

void TrainingRun::register_state(const std::string& name, double& number) {
  add_state(name, [&number] { return TensorMap{{"value", at::from_blob(&number, {1}, at::kDouble)}}; });
}

void TrainingRun::register_state(const std::string& name, std::int64_t& number) {
  add_state(name, [&number] { return TensorMap{{"value", at::from_blob(&number, {1}, at::kLong)}}; });
}

void TrainingRun::add_state(const std::string& name, const std::function<TensorMap()>& read) {
  const std::string suffix = kRecipeStateMark + name;
  if (context_.config.checkpoint.last_save_model_only) {
    fail_usage("checkpoint.last_save_model_only would drop the recipe's state {:?}: leave it out", name);
  }
  const bool is_taken =
      std::ranges::any_of(gather(state_).optimizer, [&](const auto& entry) { return entry.first.ends_with(suffix); });
  const TensorMap first = read();
  const bool has_values = !first.empty() && std::ranges::all_of(first, [](const auto& entry) { return entry.second.defined(); });
  if (is_taken || !has_values || updated_step_ >= 0) {
    fail("register_state: register {:?} once, before the loop, with its initial values", name);
  }
  state_.optimizer.add_recipe_state([suffix, read] {
    TensorMap marked;
    for (const auto& [key, tensor] : read()) {
      marked.emplace(key + suffix, tensor.detach());
    }
    return marked;
  });
  require_replicated_state();
  const StartingPoint& start = context_.checkpointer.start();
  if (!start.checkpoints.empty() && !start.model_only && !restore_recipe_state(state_, plan_->folder(), suffix)) {
    warn_about("recipe", "{} has no state {:?}, which starts from its initial values", start.checkpoints.front().string(), name);
  }
}

// Only rank 0 saves what is not sharded.
void TrainingRun::require_replicated_state() {
  const World& world = context_.world;
  if (world.size() == 1 || state_.optimizer.recipe_state().empty()) {
    return;
  }
  const Snapshot snapshot = gather(state_);
  for (const auto& [name, tensor] : snapshot.optimizer) {
    if (name.find(kRecipeStateMark) == std::string::npos || snapshot.sharded.contains(name)) {
      continue;
    }
    const at::Tensor values = tensor.cpu().contiguous();
    const std::string hash = std::to_string(xxh64({static_cast<const char*>(values.const_data_ptr()), values.nbytes()}));
    if (std::ranges::count(all_gather(world.group(), hash), hash) != world.size()) {
      fail("register_state: {} differs between ranks. All-reduce it, or give a shard the name of its parameter", name);
    }
  }
}

// A recipe may add hooks until its loop begins.
void TrainingRun::check_token_mixing(bool is_next_token_loss) {
  const std::optional<std::size_t> probed = std::exchange(probed_hooks_, std::nullopt);
  if (!probed || context_.config.is_indexed()) {
    return;
  }
  if (*probed != state_.model.hooks().size() && !mixing_.crosses_documents) {
    mixing_ = find_token_mixing(state_.model, context_.layout);
    if (mixing_.crosses_documents && state_.loader.options().document_mask) {
      fail_usage("a hook mixes tokens across documents. Add it before the TrainingRun is made, which then unpacks the sequences");
    }
  }
  constexpr const char* kCause = "the model is not causal: its output at a position depends on later tokens";
  const bool validates_next_token = context_.validation != nullptr && is_default_objective(context_.objective);
  if (mixing_.sees_later_tokens && (is_next_token_loss || validates_next_token)) {
    fail_usage("{}, so it would copy the next token instead of predicting it. Check the padding and the masks of its blocks",
               kCause);
  }
  if (mixing_.sees_later_tokens && log_rank() == 0) {
    warn_about("recipe", "{}. A loss on the next token means nothing for it", kCause);
  }
}

std::string TrainingRun::explain_divergence() {
  const TrainConfig& config = context_.config;
  if (config.is_indexed()) {
    return {};
  }
  std::string command = fmt::format("To see this step's data: rhea data inspect {} --step {}.",
                                    shell_word(config.job.dump_folder), progress_.step + 1);
  if (context_.layout.ranks != &context_.world.group()) {
    return command;  // other replicas may not have computed this step
  }
  ops::seed_generators(context_.world.device(), stream_key(config.debug.seed, fmt::format("step {}", progress_.step)));
  const std::string part = first_non_finite_part(state_.model, last_microbatches_, context_.layout);
  return part.empty() ? "The outputs of all layers are finite. " + command
                      : fmt::format("The first output that is not finite is that of {}. {}", part, command);
}

bool should_continue_training(TrainingRun& run) {
  run.state_.model.begin_loop();
  run.batches_of_step_ = 0;
  if (run.updated_step_ >= 0 && !std::exchange(run.has_compared_state_, true)) {
    run.require_replicated_state();  // which may have started from zeros
    warn_of_dropped_state(run.state_.optimizer, run.plan_->folder());
  }
  return should_continue_training(run.progress(), run.context().budget);
}

std::optional<std::vector<Batch>> begin_step(TrainingRun& run, LrSchedule& schedule) {
  if (run.updated_step_ == run.progress_.step) {
    fail("the recipe has not called end_step() after run_optimizer_step(), so no step would be counted or saved");
  }
  if (++run.batches_of_step_ == 1) {
    correct_timed_steps(run.context_, run.budget_, schedule);
    return begin_step(run.context_, schedule);
  }
  LrSchedule unplanned({.warmup_steps = 0, .follows_run = false}, /*total_steps=*/1);  // the first call has timed this step
  auto batches = begin_step(run.context_, unplanned);
  plan_larger_steps(run.progress_, run.budget_, run.batches_of_step_, run.state_.loader.steps_left(), schedule);
  return batches;
}

std::vector<Microbatch> begin_step(TrainingRun& run) {
  const auto batches = begin_step(run, run.schedule());
  return batches ? to_microbatches(*batches, run.context()) : std::vector<Microbatch>();
}

StepLosses compute_gradients(TrainingRun& run, std::span<const Microbatch> microbatches, const LossFunction& loss) {
  const auto* function = loss.target<decltype(&cross_entropy)>();
  run.check_token_mixing(/*is_next_token_loss=*/function != nullptr && *function == &cross_entropy);
  return compute_gradients(run, microbatches, objective_of(loss));
}

StepLosses compute_gradients(TrainingRun& run, std::span<const Microbatch> microbatches, const Objective& objective) {
  run.check_token_mixing(is_default_objective(objective));
  run.last_microbatches_.assign(microbatches.begin(), microbatches.end());
  const TrainingState& state = run.state_;
  const TrainConfig& config = run.context_.config;
  const double dropout = config.adapter_keys() != nullptr ? config.adapter_keys()->dropout : 0;
  Regularizer replay;
  if (const Replay* chats = run.replay_->replay.get(); chats != nullptr && chats->is_due(run.progress_.step)) {
    replay = [chats, &run](Model& model) { return chats->loss(model, run.progress_.step); };
  }
  const Layout& layout = run.context_.layout;
  clear_outside_gradients(state);
  require_validation_objective(run.context_);
  require_summable_gradients(run.context_, microbatches.size());
  StepLosses losses = compute_regularized_gradients(
      state.model, microbatches, layout, state.precision,
      with_dropout(objective, state.model, dropout, config.debug.seed, state.progress.step), replay);
  if (config.is_indexed()) {
    losses.tokens = losses.computed_tokens = count_examples(microbatches);
  }
  return losses;
}

StepTotals compute_global_losses(TrainingRun& run, const StepLosses& losses) {
  const RunContext& context = run;
  const at::Tensor norm = gradient_norm(context.state.model, context.layout, norm_type(context.config.training));
  return compute_global_losses(losses, norm, context.clock.seconds(), context.layout);
}

Update run_optimizer_step(TrainingRun& run, double lr, const StepTotals& totals) {
  require_saved_tensors(run.state_, /*is_unreduced=*/run.context_.layout.ranks != &run.context_.world.group());
  require_one_optimizer(run.state_, run.unoptimized_versions_);
  if (run.context_.config.checkpoint.enable) {
    require_one_module(run.state_, run.plan_->module_parameters(), run.other_module_versions_);
  }
  run.updated_step_ = run.progress_.step;
  run.batches_of_step_ = 0;
  const std::string cause = totals.diverged_rank >= 0 && totals.valid_labels > 0 ? run.explain_divergence() : "";
  return run_optimizer_step(run.state_.optimizer, lr, run.state_.precision, run.guard_.get(), totals, run.progress_, cause);
}

}  // namespace rhea
