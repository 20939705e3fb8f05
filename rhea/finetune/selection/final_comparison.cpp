#include "rhea/finetune/selection/final_comparison.h"

#include "rhea/config/run_config.h"
#include "rhea/config/spec/dataset_spec.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/log_details.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/distributed/world.h"
#include "rhea/eval/example_records.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/scores/result_details.h"
#include "rhea/eval/scores/results.h"
#include "rhea/train/checkpointer.h"
#include "rhea/train/progress.h"
#include "rhea/train/run/held_out.h"
#include "rhea/train/training_state.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include <unistd.h>

namespace rhea {
namespace {

// Returns the end of the sentence "To train further".
std::string how_to_train_further(const TrainingState& state, const TrainConfig& config, const std::string& folder) {
  const std::int64_t last_step = state.progress.step;
  if (last_step == state.progress.found_last_step || state.loader.steps_left() == 0) {
    const std::int64_t all_steps = last_step + state.loader.steps_left().value_or(0);
    const std::int64_t epochs_begun = ((last_step * state.loader.options().epochs) + all_steps - 1) / all_steps;
    return fmt::format(": rhea resume {} dataset.epochs={}", folder, 2 * epochs_begun);
  }
  if (last_step == config.training.steps) {
    return fmt::format(": rhea resume {} training.steps={}", folder, 2 * last_step);
  }
  return ", raise the limit that ended the run.";
}

std::string next_commands(const std::string& folder, const DatasetConfig& dataset) {
  const bool needs_columns = has_prompt_template(dataset) || is_table(dataset) || spec_of(dataset).table;
  const std::string first =
      needs_columns ? fmt::format("To apply it to a file:   rhea predict {} dataset.path=FILE --output NEW.csv\n", folder)
                    : fmt::format("To try it:               rhea chat {}\n", folder);
  const std::string mistakes =
      is_table(dataset) ? fmt::format("To review its mistakes:  {}/eval/{}\n", folder, kMistakesName) : "";
  return first + mistakes +
         fmt::format(
             "For curves and examples: rhea report {0}\n"
             "To score a test file:    rhea eval {0} dataset.path=FILE\n"
             "To export it:            rhea export {0} NAME.gguf\n",
             folder);
}

// Returns 0 if it is unknown.
double standard_error_of_loss(const Results& results) {
  const std::vector<Metric>& metrics = results.models().back().metrics;
  const auto loss = std::ranges::find(metrics, "loss", &Metric::name);
  return loss == metrics.end() || loss->deviations.size() < 2 ? 0 : loss->standard_error();
}

std::string length_advice(const HeldOutScorer& scorer, const Results& results, const std::vector<EvalEntry>& history,
                          bool has_searched, const std::string& folder) {
  constexpr double kStillFalling = 0.95;
  constexpr double kFallingAfterPlateau = 0.85;  // the decay alone lowers the loss
  constexpr double kNothingToLearn = 0.005;
  constexpr double kRising = 1.05;
  const char* loss = scorer.omitted().any() ? kValidationLossMetric : "loss";
  const std::int64_t last_step = scorer.parts().state.progress.step;
  const auto distance = [last_step](const EvalEntry& entry) { return std::abs(entry.step - probe_step(last_step)); };
  const auto loss_before_end = [last_step, loss](const EvalEntry& entry) {
    return entry.step < last_step && entry.values.contains(loss) ? entry.values.at(loss) : HUGE_VAL;
  };
  // The last check of a search is often a spike, since that is what ends it.
  const EvalEntry& earlier =
      has_searched ? *std::ranges::min_element(history, {}, loss_before_end) : *std::ranges::min_element(history, {}, distance);
  const EvalEntry& last = history.back();
  if (!scorer.trains_on_loss() || scorer.latest().step != last_step || earlier.step == 0 || earlier.examples != last.examples ||
      !earlier.values.contains(loss) || !last.values.contains(loss)) {
    return {};
  }
  const double before = earlier.values.at(loss);
  const double after = last.values.at(loss);
  const std::string change = fmt::format("from {:.3f} at step {} to {:.3f} at step {}", before, earlier.step, after, last_step);
  const double noise = std::max(kNothingToLearn, standard_error_of_loss(results));
  if (after > std::max(kRising * before, before + noise) && !has_searched) {
    return fmt::format(
        "The held-out loss rose {}: the model may be overfitting. Try fewer epochs, or eval.freq with eval.keep_best.", change);
  }
  const Progress& progress = scorer.parts().state.progress;
  const bool has_found_length = last_step == progress.found_last_step;
  const double falling = has_found_length && has_searched ? kFallingAfterPlateau : kStillFalling;
  if (after > falling * before || after < kNothingToLearn || progress.stopped_early) {
    return {};
  }
  return fmt::format("The held-out loss was still falling, {}. To train further{}", change,
                     how_to_train_further(scorer.parts().state, scorer.training(), folder));
}

// The scores of a mixture's chats alone would misjudge a run that was mostly about its texts.
std::string overall_verdict(const HeldOutScorer& scorer, const Results& results) {
  if (scorer.omitted().texts == 0) {
    return results.verdict();
  }
  return fmt::format("on all held-out data, with its {} texts, the loss went from {:.3f} to {:.3f}. On its {} chats alone, {}",
                     scorer.omitted().texts, scorer.base().validation_loss, scorer.latest().validation_loss, scorer.task()->size,
                     results.verdict());
}

std::vector<std::string> final_advice(const HeldOutScorer& scorer, const Results& results, const BestWeights& best,
                                      bool has_searched, const std::string& folder) {
  constexpr std::int64_t kFewExamples = 30;
  const Task& task = *scorer.task();
  std::vector<std::string> advice;
  if (holds_out_examples(scorer.training().validation) && !spec_of(scorer.training().dataset).knows_trained_examples) {
    advice.emplace_back(kUncheckedHeldOut);
  }
  if (std::ssize(results.models().back().metrics.front().deviations) < kFewExamples &&
      task.size != scorer.config().max_examples && task.kind != TaskKind::kText) {
    advice.emplace_back(
        "So few examples show only large differences. For more, run rhea eval on a test file, or raise "
        "validation.share in a new run.");
  }
  if (std::string length = length_advice(scorer, results, best.history(), has_searched, folder); !length.empty()) {
    advice.push_back(std::move(length));
  }
  return advice;
}

ResultDetails details_of_run(const HeldOutScorer& scorer, const ShippedAnswers& answers) {
  const Task& task = *scorer.task();
  if (!has_responses(task) || scorer.parts().world.rank() != 0) {
    return {};
  }
  const Tokenizer& tokenizer = scorer.parts().tokenizer;
  const TrainConfig& config = scorer.training();
  const DatasetConfig trained = as_trained(config.dataset, scorer.parts().checkpointer.spec().data);
  const DataLoader* validation = scorer.parts().validation;
  const Corpora corpora = validation != nullptr ? validation->corpora() : Corpora();
  ResultDetails details{.nearest = copy_nearest_examples(sample_of_training(scorer, task.end_tokens), task, tokenizer),
                        .records = records_of_examples(task, validation_dataset(trained, config.validation), tokenizer, corpora)};
  if (const ScoredWeights& tuned = scorer.latest(); answers.are_exact && !tuned.confidences.empty()) {
    details.confidence[1] = report_confidence(answers.calibration, {.outcomes = tuned.outcomes, .confidences = tuned.confidences},
                                              [](std::uint64_t /*example*/) { return true; });
  }
  return details;
}

// A quiet terminal gets the brief table, and the log file the whole one.
std::string table_to_show(const Results& results, std::string_view selection_metric) {
  if (!hides_details() || !is_watched(STDOUT_FILENO)) {
    return results.table();
  }
  log_detail("all scores:{}", results.table());
  return results.brief_table(selection_metric);
}

}  // namespace

std::string final_comparison(const HeldOutScorer& scorer, BestWeights& best, const ShippedAnswers& answers,
                             const GeneralAnswers& general, bool has_searched) {
  const std::filesystem::path folder = scorer.training().job.dump_folder;
  if (scorer.latest().outcomes.empty() || scorer.base().outcomes.empty() || general.was_interrupted) {
    const std::string command = scorer.training().checkpoint.enable
                                    ? fmt::format("To finish: rhea resume {}", folder.string())
                                    : fmt::format("To score it: rhea eval {} dataset.path=FILE", folder.string());
    return fmt::format("\nThe model is saved, but its evaluation was interrupted. {}\n", command);
  }
  std::vector<Outcome> before = scorer.base().outcomes;
  if (scorer.metric().compare) {
    scorer.metric().compare(before, scorer.base().outcomes);
  }
  Results results;
  results.add("base", *scorer.task(), std::move(before));
  results.add("tuned", *scorer.task(), scorer.latest().outcomes);
  best.add_to_history(make_eval_entry(0, scorer.id(), results.models().front().metrics));
  if (answers.are_exact) {
    results.lead_with_exact_match();
  }
  ResultDetails details = details_of_run(scorer, answers);
  details.general = general;
  if (!scorer.precision().empty()) {
    details.precisions = {{0, scorer.precision()}, {1, scorer.precision()}};
  }
  results.set_details(details);
  details.verdict = overall_verdict(scorer, results);                         // which weighs the baselines
  details.advice = final_advice(scorer, results, best, has_searched, "RUN");  // the folder may move
  results.set_details(details);
  if (scorer.parts().world.rank() == 0) {
    results.write(folder / "eval", scorer.latest().step);
  }
  std::string text = table_to_show(results, scorer.config().metric) + "\n";
  for (const std::string& advice : final_advice(scorer, results, best, has_searched, folder)) {
    text += advice + "\n";
  }
  return text + fmt::format("Verdict: {}.\n", details.verdict) + next_commands(folder, scorer.training().dataset);
}

}  // namespace rhea
