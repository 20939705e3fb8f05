#include "rhea/train/run_log.h"

#include "rhea/config/finetune_config.h"
#include "rhea/config/free_text.h"
#include "rhea/config/parse.h"
#include "rhea/config/rules/features.h"
#include "rhea/config/run_config.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/config/train_config.h"
#include "rhea/core/clock.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/log_details.h"
#include "rhea/core/printable.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/shell_word.h"
#include "rhea/core/unfinished_status.h"
#include "rhea/distributed/world.h"
#include "rhea/metrics/plot.h"
#include "rhea/metrics/tracker_process.h"
#include "rhea/models/gpu_dtype.h"
#include "rhea/models/model.h"
#include "rhea/parallel/frozen_weights.h"
#include "rhea/tokenizers/tokenizer.h"
#include "rhea/train/build.h"
#include "rhea/train/memory/device_memory.h"
#include "rhea/train/memory/finetune_plan.h"
#include "rhea/train/memory/host_plan.h"
#include "rhea/train/mixed_precision.h"
#include "rhea/train/plan/step_time.h"
#include "rhea/train/pretraining/held_out_text.h"
#include "rhea/train/run/run_tokenizer.h"
#include "rhea/train/step.h"
#include "rhea/train/validate.h"

#include <unistd.h>

#include <cmath>
#include <exception>
#include <utility>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// The device's peak: from its data sheet, or measured where there is none.
double peak_of(const World& world, at::ScalarType dtype, const ops::IntegerFormats& formats) {
  if (!world.device().is_cpu()) {
    return peak_flops(world.device_name()).value_or(-1.0);
  }
  return measure_cpu_peak(dtype, formats);
}

std::string describe_flops_per_second(double rate) {
  return rate < 1e12 ? fmt::format("{:.0f} GFLOP/s", rate / 1e9) : fmt::format("{:.1f} TFLOP/s", rate / 1e12);
}

LoggerOptions logger_options(const TrainConfig& config, const World& world, std::optional<std::int64_t> resumed_step) {
  const fs::path folder = config.job.dump_folder;
  LoggerOptions options;
  options.rank = world.rank();
  options.jsonl = folder / "metrics.jsonl";
  if (config.metrics.enable_tensorboard) {
    options.tensorboard = folder / config.metrics.save_tb_folder;
  }
  options.resume_step = resumed_step;
  options.progress = config.metrics.progress_bar == "on"    ? ShowProgress::kOn
                     : config.metrics.progress_bar == "off" ? ShowProgress::kOff
                                                            : ShowProgress::kAuto;
  options.colour = !config.metrics.disable_color_printing;
  return options;
}

std::shared_ptr<TrackerProcess> start_trackers(const TrainConfig& config) {
  std::vector<std::string> names;
  if (config.metrics.enable_wandb) {
    names.emplace_back("wandb");
  }
  if (config.metrics.enable_mlflow) {
    names.emplace_back("mlflow");
  }
  if (names.empty()) {
    return nullptr;
  }
  return std::make_shared<TrackerProcess>(config.job.dump_folder, names, keys_with_known_words(keys_of(config)));
}

void warn_of_idle_frozen_weights(const std::string& mode, const Model& model) {
  if (mode != "auto" && std::ranges::all_of(model.parameters(), &Parameter::is_trained)) {
    log_warning("parallelism.frozen_weights has no effect: this run trains all weights");
  } else if (mode == "shard" && std::ranges::none_of(model.parameters(), is_frozen_shard)) {
    log_warning(
        "parallelism.frozen_weights=shard has no effect: it needs FSDP, tensor or pipeline parallelism, and a recipe that calls "
        "prepare_model()");
  }
}

void warn_of_idle_inference_weights(const TrainConfig& config, const Model& model) {
  const auto is_shard = [](const Parameter& parameter) { return parameter.is_sharded() || is_frozen_shard(parameter); };
  const bool applies = !config.base_model().empty() && std::ranges::any_of(model.parameters(), is_shard);
  if (config.parallelism.inference_weights != "auto" && !applies) {
    log_warning("parallelism.inference_weights has no effect: it is for a fine-tune whose model is sharded");
  }
}

bool is_printed_step(const Progress& progress, const Budget& budget, std::int64_t log_freq) {
  return progress.step == 1 || progress.step % log_freq == 0 || progress.step == progress.planned_steps ||
         !should_continue_training(progress, budget);
}

// A run of unknown length counts as short until it has proved otherwise.
bool is_short_run(const Progress& progress) {
  constexpr std::int64_t kMostSteps = 200;
  return std::max(progress.step, progress.planned_steps) <= kMostSteps;
}

fs::path log_file_of(const TrainConfig& config) {
  return fs::path(config.job.dump_folder) / "rhea.log";
}

ValueOrigin origin_in(const TrainConfig& config, const std::string& key) {
  return config.job.origins.contains(key) ? config.job.origins.at(key) : ValueOrigin::kDefault;
}

// The bar replaces the lines of steps, unless they are asked for or hold the metrics of a user's recipe.
bool is_step_line_detail(const TrainConfig& config, bool has_named_metrics) {
  const std::string& command = config.job.invocation.command;
  const bool is_builtin = command.starts_with("rhea run ") && command.find('/') == std::string::npos;
  return origin_in(config, "metrics.log_freq") != ValueOrigin::kCommandLine && (is_builtin || !has_named_metrics);
}

bool ends_with_scores(const TrainConfig& config) {
  return !config.base_model().empty() && !RunFeatures(config).has(RunFeature::kNoEvaluation);
}

std::string describe_limit(const Progress& progress, const Budget& budget) {
  const std::string reason = reason_to_stop(progress, budget);
  return reason.empty() ? "the dataset's epochs are over" : "reached " + reason;
}

// Rhea cannot tell a module's FLOPs or the memory of its activations.
void log_indexed_head(const TrainConfig& config, const World& world, const Model& model) {
  const int ranks = data_parallel_degrees(config.parallelism, world.size()).size();
  const std::int64_t examples = microbatches_per_step(config.training, ranks) * ranks * config.training.local_batch_size;
  log_info("model {}: {} parameters; {} examples per step", config.model_name(), with_thousands(model.num_parameters()),
           with_thousands(examples));
  log_info("device: {}; the full log is {}", world.device_name(), log_file_of(config).string());
}

void print_final_plot(const TrainConfig& config) {
  const ValueOrigin origin = origin_in(config, "metrics.final_plot");
  const bool is_asked_for = origin == ValueOrigin::kCommandLine || origin == ValueOrigin::kFile;
  const DetailScope details(!is_asked_for && !config.result_name().empty());
  const bool colour = wants_colour(STDOUT_FILENO) && !config.metrics.disable_color_printing;
  try {
    print_unwrapped(terminal_loss_plot(fs::path(config.job.dump_folder) / "metrics.jsonl", colour));
  } catch (const Error& error) {
    log_info("{}", error.what());  // a replica that has replayed all its steps has logged none
  }
}

void log_host_memory(const TrainConfig& config, const World& world, const Model& model) {
  if (world.device().is_cpu()) {
    return;
  }
  const HostPlan plan = plan_host_memory(config, plan_run_memory(config, model, world.size(), at::kCPU), model);
  const FreeMemory free = free_memory(std::min(ranks_on_this_machine(1), world.size()));
  log_detail("planned host memory per rank: {}", describe_host_plan(plan, free));
  if (const std::string warning = host_memory_warning(plan, free); !warning.empty()) {
    log_warning("{}", warning);
  }
}

}  // namespace

void log_into_folder(const TrainConfig& config) {
  set_log_file(log_file_of(config));
  save_outcome_in(config.job.dump_folder);
}

// Puts back the settings of a run whose resume is rejected.
class RunLog::ConfigRollback {
 public:
  explicit ConfigRollback(const fs::path& folder) {
    for (const fs::path& file : {folder / "config.toml", folder / kRunSpecName}) {
      saved_[file] = fs::exists(file) ? std::optional(read_file(file)) : std::nullopt;
    }
  }
  ConfigRollback(const ConfigRollback&) = delete;
  ConfigRollback& operator=(const ConfigRollback&) = delete;
  ~ConfigRollback() {
    if (std::uncaught_exceptions() == 0) {
      return;
    }
    try {
      for (const auto& [file, text] : saved_) {
        if (std::error_code ignored; !text) {
          fs::remove(file, ignored);
        } else {
          write_file_atomically(file, *text);
        }
      }
    } catch (const Error& error) {
      log_warning("{}", error.what());
    }
  }

 private:
  std::map<fs::path, std::optional<std::string>> saved_;
};

RunLog::RunLog(const TrainConfig& config, const World& world, const Model& model, const Tokenizer& tokenizer,
               std::optional<std::int64_t> resumed_step)
    : config_(config),
      world_(world),
      peak_flops_([&world, counts_flops = !config.is_indexed(), dtype = model.compute_dtype(), formats = frozen_formats(model)] {
        return world.rank() == 0 && counts_flops ? peak_of(world, dtype, formats) : -1.0;
      }),
      plan_(config.is_indexed() ? MemoryPlan() : plan_run_memory(config, model, world.size(), world.device())),
      resumed_step_(resumed_step),
      meter_(monotonic_seconds()),
      parameters_(config.is_indexed() ? 0 : model.num_parameters()) {
  if (world.rank() == 0) {
    require_writable_folder(config.job.dump_folder, "job.dump_folder");
    const fs::path folder = config.job.dump_folder;
    if (resumed_step && find_saved_run(config.job, folder) != nullptr) {
      config_rollback_ = std::make_shared<ConfigRollback>(folder);
    }
    write_file_atomically(folder / "config.toml", run_config_text(config));
    for (const auto& [name, contents] : tokenizer_files_of_run(config, tokenizer)) {
      write_file_atomically(folder / "tokenizer" / name, contents);
    }
    log_head(model);
    log_detail("precision: {}", training_precision_name(model));
    warn_of_idle_frozen_weights(config.parallelism.frozen_weights, model);
    warn_of_idle_inference_weights(config, model);
    const bool has_own_objective = refines_task(config.dataset) || !config.teacher().empty();
    if (config.training.share_prefixes &&
        (model.shape().is_recurrent || (model.shape().has_auxiliary_loss && !has_own_objective))) {
      log_detail("prefix sharing is off: the model has {}", model.shape().is_recurrent ? "recurrent layers" : "load balancing");
    }
  }
  if (!resumed_step) {  // a resumed run may still be rejected, which must leave its folder as it was
    log_into_folder(config);
  }
  logger_ = std::make_unique<Logger>(logger_options(config, world, resumed_step));
  if (config.is_indexed()) {
    logger_->count_examples();
  }
  if (world.rank() == 0) {
    trackers_ = start_trackers(config);  // after the logger has dropped the steps that a resumed run repeats
  }
  meter_ = ThroughputMeter(monotonic_seconds());
}

void RunLog::save_spec(const RunSpec& spec) const {
  if (world_.rank() == 0) {
    write_file_atomically(fs::path(config_.job.dump_folder) / kRunSpecName, run_spec_json(spec));
  }
}

void RunLog::log_head(const Model& model) const {
  const std::int64_t seq_len = config_.training.seq_len;
  if (config_.job.print_config) {
    print_unwrapped(to_toml(keys_of(config_)));
  }
  if (config_.is_indexed()) {
    log_indexed_head(config_, world_, model);
    return;
  }
  log_detail("model {}: {} parameters, {} FLOPs per token at length {} (torchtitan's formula), {} with causal attention",
             config_.model_name(), with_thousands(model.num_parameters()), with_thousands(model.flops_per_token(seq_len)),
             seq_len, with_thousands(model.causal_flops_per_token(seq_len)));
  std::int64_t trainable = 0;
  for (const Parameter& parameter : model.parameters()) {
    trainable += parameter.is_trained() ? parameter.numel() : 0;
  }
  log_detail("trainable parameters: {} ({:.2f} %)", with_thousands(trainable), percent(trainable, model.num_parameters()));
  log_detail("batch: {}", describe_batch(config_.training, data_parallel_degrees(config_.parallelism, world_.size()).size()));
  log_detail("planned memory per rank: {}", to_line(plan_));
  log_host_memory(config_, world_, model);
  log_gpu_dtype(world_.device(), model.compute_dtype());
  if (const double peak = peak_flops_.value(); peak > 0) {
    log_detail("device: {}, {} in matmuls", world_.device_name(), describe_flops_per_second(peak));
  }
  if (hides_details()) {
    log_info("model {}: {} parameters, {:.3g} % trainable", config_.model_name(), with_thousands(model.num_parameters()),
             percent(trainable, model.num_parameters()));
    log_info("device: {}; the full log is {} (--verbose shows it)", world_.device_name(), log_file_of(config_).string());
  }
}

void RunLog::set_held_out_text(const HeldOutText& text) {
  held_out_text_ = std::make_shared<const HeldOutText>(text);
}

void RunLog::replace_plan(const MemoryPlan& plan) {
  plan_ = plan;
  log_detail("planned memory per rank: {}", to_line(plan_));
}

void RunLog::update_peak(double reached) {
  constexpr double kWorthTelling = 1.05;
  const double before = peak_flops_.value(), now = monotonic_seconds();
  peak_flops_.measure_if_due(now - start_seconds_, reached);
  meter_.exclude(monotonic_seconds() - now);
  if (before > 0 && peak_flops_.value() > kWorthTelling * before) {
    log_detail("mfu now refers to {}, a better measurement of the device", describe_flops_per_second(peak_flops_.value()));
  }
}

void RunLog::count_step(const Progress& progress, const Budget& budget, const StepLosses& losses, double data_wait_seconds) {
  world_.set_starting(false);
  config_rollback_.reset();
  if (counted_steps_ == 0) {
    log_into_folder(config_);
  }
  log_activations(losses.activation_bytes);
  meter_.add_step(losses.computed_tokens, data_wait_seconds);
  meter_.add_flops(losses.flops);
  if (is_short_run(progress) && !is_printed_step(progress, budget, config_.metrics.log_freq)) {
    unprinted_step_ = progress.step;
  }
  show_time_left(progress, budget);
}

// A budget of seconds tells the time by itself. The first step is slow, so the estimate comes from the two after it.
void RunLog::show_time_left(const Progress& progress, const Budget& budget) {
  constexpr std::int64_t kStepsForEstimate = 3;
  estimate_.count_step(progress.step, monotonic_seconds());
  const std::int64_t last = progress.planned_steps;
  const std::int64_t earliest = progress.earliest_last_step > 0 ? std::min(progress.earliest_last_step, last) : last;
  const bool counts_steps = last > 0 && budget.seconds == 0;
  const TimeRange time_left = counts_steps ? estimate_.time_left(progress.step, earliest, last) : TimeRange();
  if (++counted_steps_ == kStepsForEstimate && counts_steps && progress.step < last) {
    const std::string least_steps = earliest < last ? with_thousands(earliest) + " to " : "";
    log_detail("{}{} steps: about {} left", least_steps, with_thousands(last), duration_text(time_left));
  }
  logger_->show_progress(progress.step, last, share_done(progress, budget), time_left);
}

std::function<void(double)> RunLog::show_activity(std::string activity) {
  if (!logger_ || !logger_->has_bar()) {
    return {};
  }
  return [this, activity = std::move(activity)](double fraction) { logger_->show_activity(activity, fraction); };
}

void RunLog::log_activations(std::int64_t measured_bytes) {
  if (world_.rank() != 0 || measured_bytes <= 0 || config_.is_indexed() || std::exchange(has_logged_activations_, true)) {
    return;
  }
  constexpr double kGib = 1 << 30;
  log_detail("activations at the start of backward: {:.2f} GiB, planned {:.2f}", static_cast<double>(measured_bytes) / kGib,
             static_cast<double>(plan_.activations) / kGib);
}

bool RunLog::is_due(const Progress& progress, const Budget& budget) const {
  return is_short_run(progress) || is_printed_step(progress, budget, config_.metrics.log_freq);
}

void RunLog::log(const Progress& progress, const StepTotals& totals, double lr) {
  if (totals.valid_labels == 0) {
    return;  // no target in the step: it was skipped, and a warning has said so
  }
  const ThroughputWindow window = meter_.take_window(monotonic_seconds());
  update_peak(window.flops_per_second());
  const DeviceMemory memory = peak_device_memory(world_.device());
  StepMetrics metrics;
  metrics.step = progress.step;
  metrics.loss = totals.loss;
  metrics.max_loss = totals.max_loss;
  metrics.grad_norm = totals.gradient_norm;
  metrics.lr = lr;
  metrics.tokens = progress.tokens;
  metrics.tokens_per_second = window.tokens_per_second();
  metrics.tflops = window.flops_per_second() / 1e12;
  metrics.mfu = window.flops > 0 ? peak_flops_.utilization(window.flops_per_second()) : -1.0;
  metrics.memory_gib = memory.peak_gib;
  metrics.memory_share = memory.share;
  metrics.step_seconds = window.step_seconds();
  metrics.data_wait_seconds = window.step_data_wait_seconds();
  metrics.seconds = progress.seconds;
  metrics.skipped_steps = progress.skipped_steps;
  metrics.named = totals.metrics;
  metrics.peak_loss = progress.peak_loss;
  metrics.peak_grad_norm = progress.peak_grad_norm;
  metrics.scale = {.parameters = parameters_, .flops = progress.flops};
  if (progress.step == unprinted_step_) {
    logger_->record(metrics);
  } else {
    const DetailScope details(is_step_line_detail(config_, !metrics.named.empty()));
    logger_->log(metrics);
  }
}

void RunLog::log(const Progress& progress, const ValidationResult& validation) {
  if (!logger_) {
    fail("cannot log a validation after end_run() has closed the log");
  }
  const DeviceMemory memory = peak_device_memory(world_.device());
  ValidationMetrics metrics;
  metrics.step = progress.step;
  metrics.loss = validation.loss;
  metrics.tokens = validation.targets;
  metrics.named = validation.metrics;
  metrics.loss_by_dataset = validation.loss_by_dataset;
  metrics.scale = {.parameters = parameters_, .flops = progress.flops};
  metrics.tokens_per_second = static_cast<double>(validation.tokens) / validation.seconds / world_.size();
  metrics.memory_gib = memory.peak_gib;
  metrics.memory_share = memory.share;
  metrics.seconds = progress.seconds;
  const DetailScope details(is_step_line_detail(config_, !metrics.named.empty()));
  logger_->log(metrics, bits_per_byte_of(validation, held_out_text()));
  for (const auto& [name, loss] : validation.loss_by_dataset) {
    log_info("validation loss on {}: {:.4f}", name, loss);
  }
  meter_.exclude(validation.seconds);
  if (validation.metrics.empty()) {  // else it is another objective, without a perplexity
    validation_loss_ = validation.loss;
  }
}

void RunLog::finish(const Progress& progress, const Budget& budget, const std::string& last_checkpoint) {
  set_exits_as_unfinished(config_.job.fail_if_unfinished && progress.stopped);
  if (progress.stopped) {
    record_stop_of_job();
  }
  config_rollback_.reset();
  log_into_folder(config_);
  logger_.reset();
  const std::string why = progress.stopped ? "stopped by " + stop_cause_ : describe_limit(progress, budget);
  if (progress.stopped) {
    record_ending(Ending::kStopped, fmt::format("{} after step {}", why, progress.step));
  } else if (config_.result_name().empty()) {  // a signal can still keep a fine-tune from its results
    record_ending(Ending::kFinished, why);
  }
  if (world_.rank() != 0) {
    return;
  }
  if (trackers_ && progress.stopped) {
    trackers_->mark_as_stopped();
  }
  log_info("training ended after step {}: {}, {} {} in {:.1f} s", progress.step, why, with_thousands(progress.tokens),
           config_.is_indexed() ? "examples" : "tokens", progress.seconds);
  if (resumed_step_ == progress.step && !progress.stopped && !config_.result_name().empty()) {
    log_info("the run had ended already, so nothing was trained now; its results are written again");
  } else if (resumed_step_ == progress.step && !progress.stopped) {
    log_warning("the run had ended already, so nothing was trained now. For a new run, choose another job.dump_folder");
  }
  if (validation_loss_) {
    const DetailScope details(ends_with_scores(config_));
    const std::string unit = fmt::format(" nats per token (perplexity {:.2f})", std::exp(*validation_loss_));
    log_info("validation loss {:.4f}{}", *validation_loss_, has_perplexity_ ? unit : "");
  }
  const fs::path folder = config_.job.dump_folder;
  log_detail("written to {}: config.toml, metrics.jsonl{}{}", folder.string(), config_.trains_module() ? "" : ", tokenizer/",
             last_checkpoint.empty() ? "" : ", the last checkpoint is " + last_checkpoint);
  if (progress.stopped && !config_.checkpoint.enable) {
    log_warning("nothing was saved, because checkpoint.enable=false");
  } else if (progress.stopped) {
    log_info("to continue: run the same command again, or rhea resume {}", shell_word(folder));
  }
  if (config_.metrics.final_plot && progress.step > 1 && progress.skipped_steps < progress.step) {
    print_final_plot(config_);
  }
}

}  // namespace rhea
