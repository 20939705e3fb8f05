#include "rhea/train/run/bookkeeping.h"

#include "rhea/config/spec/run_spec.h"
#include "rhea/core/log.h"
#include "rhea/core/log_details.h"
#include "rhea/core/random.h"
#include "rhea/core/shell_word.h"
#include "rhea/core/stop_signal.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/data/loader/leaked_examples.h"
#include "rhea/metrics/validation_history.h"
#include "rhea/ops/cpu/prepare_cpu.h"
#include "rhea/ops/random/generator.h"
#include "rhea/pretrained/unbiased_weights.h"
#include "rhea/train/build.h"
#include "rhea/train/checks/same_job.h"
#include "rhea/train/objectives/step_counts.h"
#include "rhea/train/pretraining/best_module.h"
#include "rhea/train/pretraining/pretraining_report.h"
#include "rhea/train/run/first_rank.h"
#include "rhea/train/run/held_out.h"
#include "rhea/train/run_folder.h"
#include "rhea/train/run_length.h"
#include "rhea/train/sample.h"
#include "rhea/train/validate.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace rhea {
namespace {

RunFolder& with_identity(RunFolder& folder, const RunParts& parts) {
  if (!parts.config.dataset.streaming) {
    folder.identity().set_data(parts.state.loader, parts.validation);
  }
  if (parts.validation != nullptr) {
    folder.spec().data.leaked_records = excluded_records({parts.validation->corpora(), parts.validation->options()});
  }
  const std::string inputs =
      fmt::format("tokenizer = hash {:016x}\ndataset = {}\n", parts.tokenizer.hash(), parts.state.loader.position().stream);
  require_same_on_all_ranks(parts.world, inputs + folder.identity().describe());
  return folder;
}

// Runs before the log measures the device's peak, which depends on the thread count.
const RunParts& with_fitted_threads(const RunParts& parts) {
  if (parts.world.device().is_cpu() && !parts.config.is_indexed()) {
    const TrainingConfig& training = parts.config.training;
    const std::int64_t sequences = std::max(training.local_batch_size, training.global_batch_size / parts.world.size());
    log_detail("threads: {}", ops::cpu::fit_threads_to(parts.state.model.shape().dim, sequences * training.seq_len));
  }
  return parts;  // NOLINT(bugprone-return-const-ref-from-parameter): the caller's own argument
}

bool is_validation_step(const RunContext& run) {
  return run.state.progress.step % run.validation_freq == 0;
}

void plan_validations(RunContext& run) {
  if (run.validation == nullptr) {
    return;
  }
  const ValidationConfig& config = run.config.validation;
  const std::int64_t most_steps = config.steps * std::ssize(run.validation->corpora());
  const std::int64_t rows = validation_steps(*run.validation, most_steps) * run.validation->global_batch_size();
  const double cost = kForwardCost * static_cast<double>(rows) / static_cast<double>(run.state.loader.global_batch_size());
  if (config.max_overhead > 0) {
    const double multiple = std::ceil(cost / config.max_overhead / static_cast<double>(config.freq));
    run.validation_freq *= std::max<std::int64_t>(1, std::llround(multiple));
  }
  run.log.expect_scoring({[cost, freq = run.validation_freq](std::int64_t step, std::int64_t last_step) {
    const std::int64_t passes = ((last_step + freq - 1) / freq) - (step / freq);
    return cost * static_cast<double>(passes);
  }});
}

// A fine-tune on text leaves its best weights and its report to its evaluator.
bool has_no_evaluator(const RunContext& run) {
  return run.config.base_model().empty() || run.config.is_indexed();
}

void run_validation(RunContext& run) {
  Progress& progress = run.state.progress;
  if (run.validation == nullptr || progress.stopped) {
    return;
  }
  std::optional<UnbiasedWeights> unbiased;
  if (!run.config.base_model().empty()) {
    unbiased.emplace(run.state.model);
  }
  const ValidationConfig& config = run.config.validation;
  const bool is_by_dataset = config.path.size() > 1 || (config.steps >= 0 && run.validation->corpora().size() > 1);
  const auto result =
      is_by_dataset ? validate_each(run.state.model, *run.validation, config.steps, run.layout, run.world.device(), run.objective)
                    : validate(run.state.model, *run.validation, config.steps, run.layout, run.world.device(), run.objective,
                               run.log.show_activity("validating"));
  unbiased.reset();
  progress.stopped = !result;
  if (result && has_no_evaluator(run)) {
    note_pretraining_validation(run, *result);
  }
  if (!is_default_objective(run.objective)) {
    run.log.omit_perplexity();
  }
  if (result) {
    run.log.log(progress, *result);
  }
}

// A stop may have cut the last step's validation short. That step could then never be the best. A collective.
bool lacks_last_validation(const RunContext& run) {
  if (!has_no_evaluator(run) || run.validation == nullptr || run.state.progress.stopped) {
    return false;
  }
  return is_true_on_first_rank(run.world, [&run] {
    const std::vector<ValidationPoint> history = read_validations(run.config.job.dump_folder);
    return history.empty() || history.back().step != run.state.progress.step;
  });
}

bool is_left_out(const RunContext& run) {
  return std::ranges::count(run.config.dataset.skip_steps, static_cast<double>(run.state.progress.step + 1)) > 0;
}

void remove_targets(std::vector<Batch>& batches) {
  for (Batch& batch : batches) {
    std::ranges::fill(batch.labels, kIgnoredLabel);
    batch.valid_labels = 0;
  }
}

// A step that is skipped for an overflow has a loss. DiLoCo counts the local steps that overflow, of which a step has many.
void require_some_update(const TrainingState& state) {
  const Progress& progress = state.progress;
  if (progress.step == 0 || progress.skipped_steps < progress.step || progress.stopped ||
      (state.outer_optimizer != nullptr && state.optimizer.state().at("step").is_nonzero())) {
    return;
  }
  const bool has_loss = std::isfinite(progress.loss);
  fail_usage("nothing was trained: all {} steps were skipped, because {}", progress.step,
             has_loss ? "their fp16 gradients overflowed. Try more steps, or training.mixed_precision_param=float32"
                      : "they had no targets. Try a larger training.seq_len, dataset.packing=greedy, more steps, or another "
                        "dataset.train_on");
}

// If the stream fails on any rank, all ranks stop before this step, so that they can save.
std::optional<std::vector<Batch>> next_streamed_step(RunContext& run) {
  DataLoader& loader = run.state.loader;
  const DataPosition position = loader.position();
  std::optional<std::vector<Batch>> batches;
  std::string failure;
  bool has_failed = true;
  try {
    batches = loader.next_step();
    has_failed = false;
  } catch (const Stopped&) {  // NOLINT(bugprone-empty-catch): a signal is no failure of the data
  } catch (const std::exception& error) {
    failure = error.what();
  }
  ProcessGroup& ranks = run.world.group();
  ranks.barrier();  // a download may take longer than a step may
  if (all_reduce(ranks, static_cast<std::int64_t>(has_failed), ReduceOp::kMax) == 0) {
    return batches;
  }
  loader.seek(position);
  run.state.progress.stopped = true;
  run.data_failure = std::ranges::max(all_gather(ranks, failure));
  if (!run.data_failure.empty()) {
    run.log.set_stop_cause("unreadable data");
  }
  return std::nullopt;
}

}  // namespace

RunContext::RunContext(RunFolder& folder, const RunParts& parts)
    : RunParts(with_fitted_threads(parts)),
      checkpointer(config, world, layout, with_identity(folder, parts), tokenizer),
      log(config, world, state.model, tokenizer, checkpointer.load(state)),
      profiler(profiler_options(config), world.rank(), world.device()),
      clock(state.progress.seconds),
      validation_freq(config.validation.freq) {
  log.save_spec(checkpointer.spec());
  validation = protect_held_out(config, tokenizer, state.loader, validation, checkpointer);
  record_validation_measure(*this);
  plan_validations(*this);
  resumed_step = checkpointer.start().resumes ? state.progress.step : 0;
  state.progress.stopped = stop_requested_anywhere(world.group());
}

std::optional<std::vector<Batch>> begin_step(RunContext& run, LrSchedule& schedule) {
  run.state.model.begin_loop();
  const bool has_just_resumed = run.state.progress.step > 0 && std::exchange(run.resumed_step, 0) == run.state.progress.step;
  if (has_just_resumed && is_validation_step(run) && lacks_last_validation(run)) {
    run_validation(run);
    if (run.state.progress.stopped) {
      return std::nullopt;
    }
  }
  run.profiler.begin_step(run.state.progress.step + 1);
  ops::seed_generators(run.world.device(), stream_key(run.config.debug.seed, fmt::format("step {}", run.state.progress.step)));
  plan_run_length(run.state.progress, run.budget, run.state.loader.steps_left(), schedule);
  auto batches = run.state.loader.is_streaming() ? next_streamed_step(run) : run.state.loader.next_step();
  run.clock.start_once();  // the wait for a stream's first window is setup
  if (batches && is_left_out(run)) {
    remove_targets(*batches);
  }
  return batches;
}

void log_step(RunContext& run, const StepLosses& losses, const StepTotals& totals, double lr) {
  Progress& progress = run.state.progress;
  run.log.count_step(progress, run.budget, losses, run.state.loader.waited_seconds());
  if (totals.valid_labels > 0) {
    progress.peak_loss.add(totals.loss, progress.step);
    progress.peak_grad_norm.add(totals.gradient_norm, progress.step);
  }
  if (run.log.is_due(progress, run.budget)) {
    progress.loss = totals.loss;
    run.log.log(progress, totals, lr);
    if (totals.valid_labels > 0) {
      progress.peak_loss = progress.peak_grad_norm = {};
    }
  }
  run.profiler.end_step(progress.step);
}

void validate_if_due(RunContext& run) {
  if (is_validation_step(run)) {
    run_validation(run);
  }
}

void end_step(RunContext& run, const StepLosses& losses, const StepTotals& totals, Update update, double lr) {
  if (update == Update::kSkippedNoTargets && is_left_out(run)) {
    update = Update::kSkippedAsListed;
  }
  advance(run.state.progress, totals, update, run.state.model, run.config.training.seq_len);
  log_step(run, losses, totals, lr);
  run.checkpointer.save_if_due(run.state);  // before validation, which may take long
  validate_if_due(run);
}

void end_run(RunContext& run, bool saves) {
  const Progress& progress = run.state.progress;
  require_some_update(run.state);
  const std::string last_checkpoint = saves ? run.checkpointer.finish(run.state, /*run_is_complete=*/!progress.stopped) : "";
  if (!is_validation_step(run) || lacks_last_validation(run)) {
    run_validation(run);
  }
  run.log.finish(progress, run.budget, last_checkpoint);
  run.profiler.finish(run.state.model.compute_dtype());
  if (const std::int64_t tokens = run.config.metrics.final_sample_tokens; tokens > 0 && !progress.stopped) {
    print_sample(run.state.model, run.layout, run.tokenizer, tokens, static_cast<std::uint64_t>(run.config.debug.seed));
  }
  if (has_no_evaluator(run)) {
    report_pretraining(run);
    restore_best_module(run);
  }
  const bool can_generate = run.config.result_name().empty() && !run.config.is_indexed();
  if (hides_details() && !progress.stopped && can_generate && !last_checkpoint.empty()) {
    log_info("to try it: rhea generate {} \"Once upon a time\"", shell_word(run.config.job.dump_folder));
  }
  if (!run.data_failure.empty()) {
    fail("the data for step {} could not be read: {}", progress.step + 1, run.data_failure);
  }
}

}  // namespace rhea
