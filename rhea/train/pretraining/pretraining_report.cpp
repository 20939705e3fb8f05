#include "rhea/train/pretraining/pretraining_report.h"

#include "rhea/checkpoint/step_folders.h"
#include "rhea/config/pretrain_config.h"
#include "rhea/config/scaling/auto_settings.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/storage.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/data/loader/split.h"
#include "rhea/distributed/world.h"
#include "rhea/metrics/validation_history.h"
#include "rhea/pretrained/run_checkpoint.h"
#include "rhea/train/objectives/step_counts.h"
#include "rhea/train/pretraining/best_module.h"
#include "rhea/train/pretraining/held_out_text.h"
#include "rhea/train/run/bookkeeping.h"
#include "rhea/train/run/first_rank.h"
#include "rhea/train/validate.h"

#include <algorithm>
#include <cmath>
#include <numeric>

namespace rhea {
namespace {

constexpr double kHarmlessPasses = 4;  // Muennighoff et al., "Scaling Data-Constrained Language Models", 2023

bool keeps_best_weights(const TrainConfig& config) {
  return (has_auto_flavor(config) || config.is_indexed()) && config.checkpoint.enable;
}

// They are of an earlier stage or have no score on the new set, so nothing later may replace them.
void keep_earlier_best(const std::filesystem::path& run) {
  const std::vector<ValidationPoint> history = read_validations(run);
  for (auto point = history.rbegin(); point != history.rend(); ++point) {
    const std::filesystem::path weights = run / kBestFolderName / step_folder_name(point->step);
    if (path_exists(weights)) {
      write_file_atomically(keep_marker(weights), "");
      warn_about("data",
                 "the stage or the validation data is new, so the best weights are chosen anew. The earlier ones stay in {}",
                 weights.string());
      return;
    }
  }
}

bool is_lowest_loss(const RunContext& run, const ValidationResult& result) {
  std::vector<ValidationPoint> history = validations_of_last_stage(run.config.job.dump_folder, run.checkpointer.spec());
  const ValidationPoint now{.step = run.state.progress.step,
                            .loss = result.loss,
                            .tokens = result.targets,
                            .bits_per_byte = bits_per_byte_of(result, run.log.held_out_text())};
  if (history.empty() || !has_same_set(history.back(), now)) {
    keep_earlier_best(run.config.job.dump_folder);
  }
  history.push_back(now);
  return best_validation(history).step == now.step;
}

ValidationPoint best_point(const RunContext& run, std::span<const ValidationPoint> history) {
  if (!run.config.is_indexed() || !keeps_best_weights(run.config)) {
    return best_validation(history);
  }
  return score_of_best_module(run).value_or(history.back());
}

std::string score_text(const ValidationPoint& point) {
  return point.bits_per_byte ? fmt::format("{:.3f} bits per byte", *point.bits_per_byte) : fmt::format("{:.3f}", point.loss);
}

std::string_view name_of_data(const TrainConfig& config) {
  return config.is_indexed() ? "examples" : "text";
}

void warn_of_rising_loss(const RunContext& run, const ValidationPoint& best, const ValidationPoint& last, double passes) {
  const std::string advice =
      passes > 1 ? fmt::format("The model is overfitting: add {}, or train for fewer steps", name_of_data(run.config))
                 : "Try a lower optimizer.lr";
  warn_about("training", "the validation loss rose from {} at step {} to {} at step {}. {}", score_text(best),
             with_thousands(best.step), score_text(last), with_thousands(last.step), advice);
  if (!keeps_best_weights(run.config)) {
    log_info("the run has kept its last weights, not its best. The config llama3/auto keeps those too");
  }
}

void warn_of_overfitting(const RunContext& run, std::span<const ValidationPoint> history, double passes) {
  constexpr double kNoise = 0.01;
  constexpr double kMemorized = 0.5;  // the training loss, as a fraction of the validation loss
  if (history.empty()) {
    if (passes > kHarmlessPasses) {
      warn_about("training",
                 "after {:.3g} passes the model may be overfitting, and nothing has measured that. Add validation.enable=true",
                 passes);
    }
    return;
  }
  const ValidationPoint& last = history.back();
  const double training_loss = run.state.progress.loss;
  if (const ValidationPoint best = best_point(run, history); last.loss - best.loss > kNoise * std::abs(best.loss)) {
    warn_of_rising_loss(run, best, last, passes);
  } else if (passes > kHarmlessPasses && training_loss >= 0 && training_loss < kMemorized * last.loss) {
    warn_about("training", "the training loss is {:.3f}, but the validation loss {:.3f}. The model is overfitting: add {}",
               training_loss, last.loss, name_of_data(run.config));
  }
}

void log_bits_per_byte(const RunContext& run, std::span<const ValidationPoint> history) {
  const HeldOutText* text = run.log.held_out_text();
  if (history.empty() || text == nullptr || !history.back().bits_per_byte) {
    return;
  }
  const ValidationPoint kept = keeps_best_weights(run.config) ? best_validation(history) : history.back();
  const std::string when = kept.step == history.back().step ? "" : fmt::format(" with the best weights, of step {}", kept.step);
  log_info("held-out text: {}{}; zstd -19 reaches {:.3f} on those {} bytes", score_text(kept), when, text->zstd_bits_per_byte,
           with_thousands(text->bytes));
}

// Returns the positions that an epoch of a corpus takes in sequences, with their padding.
std::int64_t positions_of_epoch(const std::shared_ptr<const TokenCorpus>& corpus, DataLoaderOptions options) {
  if (options.packing == Packing::kConcat) {
    const CorpusSplit split(corpus, options);
    const std::int64_t framing = (options.bos_id ? 1 : 0) + (options.eos_id ? 1 : 0);
    return split.num_tokens() + (framing * split.num_documents());
  }
  options.world = options.microbatches = options.local_batch_size = options.epochs = 1;
  options.rank = 0;
  options.weights = {};
  return DataLoader(corpus, options).steps_left().value_or(1) * options.seq_len;
}

}  // namespace

double count_passes(const DataLoader& loader, std::int64_t tokens) {
  const DataLoaderOptions& options = loader.options();
  const double all_weights = std::reduce(options.weights.begin(), options.weights.end());
  double most = 0;
  for (std::size_t i = 0; i < loader.corpora().size(); ++i) {
    const double part = options.weights.empty() ? 1 : options.weights[i] / all_weights;
    const auto size = static_cast<double>(positions_of_epoch(loader.corpora()[i], options));
    most = std::max(most, part * static_cast<double>(tokens) / size);
  }
  return most;
}

void note_pretraining_validation(RunContext& run, const ValidationResult& result) {
  if (run.world.rank() == 0 && run.log.held_out_text() == nullptr && is_default_objective(run.objective)) {
    run.log.set_held_out_text(measure_held_out_text(*run.validation, run.config.validation.steps, run.tokenizer));
  }
  if (keeps_best_weights(run.config) && run.config.is_indexed()) {
    save_module_if_best(run, result.loss);
  } else if (keeps_best_weights(run.config) && is_true_on_first_rank(run.world, [&] { return is_lowest_loss(run, result); })) {
    save_as_best(run, {});
  }
}

void report_pretraining(const RunContext& run) {
  const Progress& progress = run.state.progress;
  if (run.world.rank() != 0 || progress.stopped || progress.step == 0) {
    return;
  }
  const std::vector<ValidationPoint> history = validations_of_last_stage(run.config.job.dump_folder, run.checkpointer.spec());
  const double passes = count_passes(run.state.loader, progress.tokens);
  log_bits_per_byte(run, history);
  if (passes > 0) {
    log_info("passes over the {}: {:.3g}", run.config.is_indexed() ? "examples" : "corpus", passes);
  }
  warn_of_overfitting(run, history, passes);
}

}  // namespace rhea
