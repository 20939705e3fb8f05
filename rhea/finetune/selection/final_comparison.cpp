#include "rhea/finetune/selection/final_comparison.h"

#include "rhea/config/finetune_config.h"
#include "rhea/config/run_config.h"
#include "rhea/config/spec/dataset_spec.h"
#include "rhea/core/log_details.h"
#include "rhea/core/printable.h"
#include "rhea/core/shell_word.h"
#include "rhea/core/storage.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/data/pictures/picture_store.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/distributed/world.h"
#include "rhea/eval/scores/metric_traits.h"
#include "rhea/eval/scores/result_details.h"
#include "rhea/eval/scores/results.h"
#include "rhea/eval/verdict/summary.h"
#include "rhea/eval/verdict/verdict.h"
#include "rhea/finetune/advice/next_run.h"
#include "rhea/finetune/answers.h"
#include "rhea/train/progress.h"
#include "rhea/train/run/held_out.h"
#include "rhea/train/run_log.h"
#include "rhea/train/training_state.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <span>

namespace rhea {
namespace {

// Returns 0 for a run that counts only steps.
std::int64_t epochs_begun(const TrainingState& state) {
  const std::int64_t all_steps = state.progress.step + state.loader.steps_left().value_or(0);
  return ((state.progress.step * state.loader.options().epochs) + all_steps - 1) / all_steps;
}

// Returns the end of the sentence "To train further".
std::string how_to_train_further(const TrainingState& state, const TrainConfig& config, const std::string& folder) {
  const std::int64_t last_step = state.progress.step;
  if (last_step == state.progress.found_last_step || state.loader.steps_left() == 0) {
    return fmt::format(": rhea resume {} dataset.epochs={}", folder, 2 * epochs_begun(state));
  }
  if (last_step == config.training.steps) {
    return fmt::format(": rhea resume {} training.steps={}", folder, 2 * last_step);
  }
  return ", raise the limit that ended the run.";
}

std::string command_to_try(const std::string& folder, const DatasetConfig& dataset) {
  if (has_prompt_template(dataset) || is_table(dataset) || spec_of(dataset).table) {
    return fmt::format("To apply it to a file:   rhea predict {} FILE --output NEW.csv\n", folder);
  }
  return fmt::format("To try it:               rhea chat {}\n", folder);
}

std::string screen_commands(const std::string& folder, const DatasetConfig& dataset, Standing standing,
                            const std::string& next_run) {
  std::string text = fmt::format("For all scores:          rhea report {}\n{}", folder, command_to_try(folder, dataset));
  if (!next_run.empty()) {
    text += next_run;
  } else if (standing == Standing::kUnproven || standing == Standing::kUnclear) {
    text += fmt::format("To score a test file:    rhea eval {} FILE\n", folder);
  } else if (standing == Standing::kBetter) {
    text += fmt::format("To export it:            rhea export {} NAME.gguf\n", folder);
  }
  return text;
}

std::string next_commands(const std::string& folder, const DatasetConfig& dataset) {
  const std::string mistakes =
      is_table(dataset) ? fmt::format("To review its mistakes:  {}/eval/{}\n", folder, kMistakesName) : "";
  return command_to_try(folder, dataset) + mistakes +
         fmt::format(
             "For curves and examples: rhea report {0}\n"
             "To score a test file:    rhea eval {0} FILE\n"
             "To export it:            rhea export {0} NAME.gguf\n",
             folder);
}

// Returns 0 if it is unknown.
double standard_error_of_loss(const Results& results) {
  const Metric* loss = find_metric(results.models().back().metrics, "loss");
  return loss == nullptr || loss->deviations.size() < 2 ? 0 : loss->standard_error();
}

double held_out_loss_of(const ModelResults& model) {
  const Metric* loss = find_metric(model.metrics, "loss");
  return loss == nullptr ? NAN : loss->value;
}

// A loss that falls after a spike may still be above the base model's.
bool has_raised_loss(const Results& results) {
  return held_out_loss_of(results.models().back()) > held_out_loss_of(results.models().front());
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
  if (after > falling * before || after < kNothingToLearn || progress.stopped_early || has_raised_loss(results)) {
    return {};
  }
  return fmt::format("The held-out loss was still falling, {}. To train further{}", change,
                     how_to_train_further(scorer.parts().state, scorer.training(), folder));
}

// The gain on the chats can hide a loss on the texts, so these are tested alone. Of all data together, validation gives only the
// mean, so a rise of that is harm without a test.
Finding finding_of_mixture(const HeldOutScorer& scorer, const Results* texts) {
  if (const MetricChange change = texts != nullptr ? texts->scoreboard().main_change(0, 1).with_tolerance() : MetricChange();
      change.trend == Trend::kWorse) {
    return {FindingKind::kMixedInTexts, FindingLevel::kHarm,
            fmt::format("On the run's held-out plain texts, its loss in bits per byte is worse: {:.4f} instead of {:.4f}",
                        change.after->value, change.before->value)};
  }
  const double before = scorer.base().validation_loss;
  const double after = scorer.latest().validation_loss;
  return {
      FindingKind::kMixedInTexts,
      after <= before + traits_of("loss").tolerance.around(before) ? FindingLevel::kNote : FindingLevel::kHarm,
      fmt::format("On all held-out data of the run, with its plain texts, the loss went from {:.3f} to {:.3f}", before, after)};
}

// Recognizes rows that say nothing about each other, such as facts: the model reproduces them, and has gained next to nothing on
// the others. The training loss is that of the last weights.
bool has_memorized_rows(const HeldOutScorer& scorer, const Results& results) {
  constexpr double kReproduced = 0.5;
  constexpr double kUnknown = 1.5;
  constexpr double kGainOfStyle = 0.8;  // relative: the wording of the responses carries over even between facts
  const Progress& progress = scorer.parts().state.progress;
  const bool learns_replies = scorer.trains_on_loss() && scorer.task()->kind == TaskKind::kGeneration;
  if (!learns_replies || !holds_out_examples(scorer.training().validation) || scorer.latest().step != progress.step) {
    return false;
  }
  const double held_out = held_out_loss_of(results.models().back());
  return progress.loss < kReproduced && held_out > kUnknown &&
         held_out > kGainOfStyle * held_out_loss_of(results.models().front());
}

std::vector<std::string> advice_on_facts(std::span<const Outcome> held_out) {
  constexpr std::size_t kNamedRows = 6;
  constexpr std::size_t kShownCharacters = 36;
  std::vector<std::string> prompts;
  for (const Outcome& outcome : held_out.first(std::min(kNamedRows, held_out.size()))) {
    prompts.push_back(fmt::format("{:?}", elide_middle(with_picture_names(outcome.question), kShownCharacters)));
  }
  if (held_out.size() > kNamedRows) {
    prompts.push_back(fmt::format("and {} more in the report", held_out.size() - kNamedRows));
  }
  return {
      "It memorized its rows, which did not help on the others. If they are facts, train on all, or better, put the facts into "
      "the prompt.",
      fmt::format("It never saw {}.", fmt::join(prompts, ", "))};
}

// The length search ends such a run before it has memorized anything.
bool may_be_facts(const HeldOutScorer& scorer, const Results& results) {
  constexpr double kPredictable = 0.5;  // a lower held-out loss shows that the rows say much about each other
  const Scoreboard board = results.scoreboard();
  const bool learns_replies = scorer.trains_on_loss() && scorer.task()->kind == TaskKind::kGeneration && board.table == nullptr;
  if (!learns_replies || !holds_out_examples(scorer.training().validation) ||
      held_out_loss_of(results.models().back()) < kPredictable) {
    return false;
  }
  return !std::ranges::all_of(verdict_of(board).baselines, &BaselineCheck::is_passed);
}

// The screen has room for one.
std::string command_of_next_run(const HeldOutScorer& scorer, const Results& results) {
  if (has_memorized_rows(scorer, results)) {
    const std::int64_t epochs = epochs_begun(scorer.parts().state) * 3 / 2;  // numbers are memorized last
    return run_on_all_rows(scorer.training(), epochs).lines("To train on all rows:");
  }
  const GeneralAnswers& general = results.details().general;
  return general.is_warning() && general.declined == 0 ? run_that_forgets_less(scorer.training()).lines("To forget less:") : "";
}

std::vector<std::string> final_advice(const HeldOutScorer& scorer, const Results& results, const BestWeights& best,
                                      bool has_searched, const std::string& folder) {
  constexpr std::int64_t kFewExamples = 30;
  if (has_memorized_rows(scorer, results)) {
    return advice_on_facts(results.models().back().outcomes);
  }
  const Task& task = *scorer.task();
  std::vector<std::string> advice;
  if (const GeneralAnswers& general = results.details().general; general.is_warning() && general.declined > 0) {
    advice.emplace_back("To decline the other general questions too, add more examples that do.");
  }
  if (holds_out_examples(scorer.training().validation) && !spec_of(scorer.training().dataset).knows_trained_examples) {
    advice.emplace_back(kUncheckedHeldOut);
  }
  if (has_searched && may_be_facts(scorer, results)) {
    advice.emplace_back(
        "If each row is a fact of its own, train on all rows (validation.share=0 dataset.epochs=15), or put the facts into the "
        "prompt.");
  } else if (std::ssize(results.models().back().metrics.front().deviations) < kFewExamples &&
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

void write_parent_scores(const Results& results, const std::filesystem::path& folder) {
  if (results.details().parent != nullptr) {
    results.details().parent->write(folder);
  } else if (path_exists(folder)) {  // of an earlier end of this run
    retry_storage([&folder] { std::filesystem::remove_all(folder); });
  }
}

bool asks_for_answers(const FinetuneConfig& config) {
  const auto origin = config.job.origins.find("result.answers");
  const bool is_given = origin != config.job.origins.end() && origin->second >= ValueOrigin::kFile;
  return is_given || config.result.answers != ResultConfig().answers;
}

}  // namespace

void print_held_out_answers(const Results& results, const RunModels& models, const HeldOutScorer& scorer) {
  if (results.models().empty()) {
    return;
  }
  const DetailScope details(!asks_for_answers(models.config));
  const FinetuneParts& parts = scorer.parts();
  if (const Task& task = *scorer.task(); has_responses(task) || task.kind == TaskKind::kPreference) {
    print_answers(models.config.result, task, parts.tokenizer, {models.untuned, results.models().front().outcomes},
                  {models.tuned, results.models().back().outcomes});
  } else if (parts.validation != nullptr) {
    print_answers(models.config.result, models.untuned, models.tuned, models.base, parts.tokenizer, *parts.validation);
  }
}

std::string conclude_run(Results& results, const HeldOutScorer& scorer, BestWeights& best, bool has_searched) {
  const std::filesystem::path folder = scorer.training().job.dump_folder;
  if (results.models().empty()) {
    const std::string command = scorer.training().checkpoint.enable
                                    ? fmt::format("To finish: rhea resume {}", shell_word(folder))
                                    : fmt::format("To score it: rhea eval {} FILE", shell_word(folder));
    return fmt::format("\nThe model is saved, but its evaluation was interrupted. {}\n", command);
  }
  best.add_to_history(make_eval_entry(0, scorer.id(), results.models().front().metrics));
  ResultDetails details = results.details();
  details.general.remedy = run_that_forgets_less(scorer.training()).line();
  std::erase_if(details.findings, [](const Finding& earlier) { return earlier.kind == FindingKind::kMixedInTexts; });
  if (scorer.omitted().texts > 0) {
    details.findings.push_back(finding_of_mixture(scorer, details.texts.get()));
  }
  details.advice = final_advice(scorer, results, best, has_searched, "RUN");  // the folder may move
  if (has_memorized_rows(scorer, results)) {
    details.advice.resize(1);  // the rest quotes rows, which a report shows only among its examples
  }
  results.set_details(std::move(details));
  const Scoreboard board = results.scoreboard();
  if (scorer.parts().world.rank() == 0) {
    write_parent_scores(results, folder / "eval" / "parent");
    results.write(folder / "eval", scorer.latest().step);
    announce_verdict(board);
  }
  const std::string run = shell_word(folder);
  const std::vector<std::string> advice = final_advice(scorer, results, best, has_searched, run);
  std::string text = results.table();
  for (const std::string& sentence : advice) {
    text += sentence + "\n";
  }
  const std::string next_run = command_of_next_run(scorer, results);
  const std::string& line = scorer.parts().log.replay_line();
  const std::string replay = line.empty() ? "" : line + "\n";
  text += replay + next_run + next_commands(run, scorer.training().dataset);
  if (!shows_one_screen()) {
    return text;
  }
  log_detail("all scores:{}", text);
  return verdict_screen(board, advice,
                        replay + screen_commands(run, scorer.training().dataset, verdict_of(board).standing, next_run));
}

}  // namespace rhea
