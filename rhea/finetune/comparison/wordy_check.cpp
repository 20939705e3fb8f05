#include "rhea/chat/thought_marks.h"
#include "rhea/config/recipes/predict_config.h"
#include "rhea/core/model_address.h"
#include "rhea/core/random.h"
#include "rhea/data/loader/shuffle.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/finetune/comparison/checks.h"
#include "rhea/finetune/selection/recipe_metric.h"

#include <fmt/format.h>

#include <algorithm>

namespace rhea {
namespace {

constexpr std::int64_t kFurtherTokens = 256;
constexpr std::int64_t kFirstSample = 12;  // which is doubled until it decides
constexpr std::int64_t kLargestSample = 192;

bool has_phrase(const std::vector<std::string>& words, const std::string& phrase) {
  return !std::ranges::search(words, words_of(phrase)).empty();
}

// A list of all labels states none, and neither does an echo of the prompt.
bool states_answer(const Task& task, const Outcome& outcome) {
  if (const auto number = outcome.scores.find("number_match"); number != outcome.scores.end()) {
    return outcome.correct || number->second > 0;
  }
  const std::vector<std::string> words = words_of(outcome.text);
  const std::vector<std::string> expected = words_of(outcome.reference);
  if (outcome.correct || has_unfinished_reasoning(outcome.text) || !has_phrase(words, outcome.reference)) {
    return outcome.correct;
  }
  const auto has_other_label = [&](const std::vector<std::string>& text) {
    return std::ranges::any_of(
        task.labels, [&](const auto& label) { return has_phrase(text, label.first) && !has_phrase(expected, label.first); });
  };
  const std::vector<std::string> asked = words_of(outcome.question);
  const bool may_be_echo = has_phrase(asked, outcome.reference) && !has_other_label(asked) && 2 * words.size() >= asked.size();
  return !may_be_echo && !has_other_label(words);
}

Task with_further_tokens(Task task, std::int64_t tokens) {
  task.keeps_prompts = true;
  task.example = [limited = std::move(task.example), tokens](std::int64_t i, std::int64_t context) {
    Example example = limited(i, context);
    example.max_new_tokens += tokens;
    return example;
  };
  return task;
}

void finish_responses(const ComparedModel& baseline, ModelHost& host, std::vector<std::int64_t> places,
                      std::span<Outcome> outcomes) {
  std::erase_if(places, [outcomes](std::int64_t i) { return !outcomes[i].is_cut_off; });
  if (places.empty() || is_model_address(baseline.name)) {
    return;
  }
  const Task task = with_further_tokens(with_examples(baseline.task, places), kFurtherTokens);
  host.use_weights(baseline, [&](Model& model, const RunTaskOptions& options) {
    std::vector<Outcome> finished = run_on_this_rank(model, *baseline.tokenizer, task, options);
    for (std::size_t i = 0; i < places.size(); ++i) {
      outcomes[places[i]] = std::move(finished[i]);
    }
  });
}

// The same examples, as both models have answered them.
struct WordySample {
  std::vector<Outcome> before = {};
  std::vector<Outcome> after = {};
  std::int64_t found = 0;     // answers of the baseline that were scored as wrong
  std::int64_t regraded = 0;  // those of them that the main metric accepts once they are finished
};

// Learning the form alone is a real gain, unless the main metric does not ask for the form.
Finding wordy_finding(const WordySample& sample, const MetricChange& stated) {
  const bool is_doubt = stated.trend == Trend::kWorse || 2 * sample.regraded > sample.found;
  return {
      FindingKind::kWording, is_doubt ? FindingLevel::kDoubt : FindingLevel::kNote,
      fmt::format("The gain may be in form only. When it is not cut off and may use more words, the other model has the right "
                  "answer in {} of {} examples, and this one in {}",
                  stated.before->count().value_or(0), sample.before.size(), stated.after->count().value_or(0))};
}

std::vector<std::int64_t> cut_off_mistakes(std::span<const Outcome> outcomes) {
  const Permutation order(stream_key(0, "cut-off answers"), std::ssize(outcomes));
  std::vector<std::int64_t> places;
  for (std::int64_t i = 0; i < std::ssize(outcomes); ++i) {
    if (const Outcome& outcome = outcomes[order(i)]; outcome.is_cut_off && !outcome.correct) {
      places.push_back(order(i));
    }
  }
  return places;
}

}  // namespace

// More words than any reference has can match none, and hardly raise an overlap. A task from templates keeps lm-eval's limit.
std::vector<std::int64_t> find_cut_short(const Task& task, std::span<const Outcome> outcomes, bool is_graded) {
  if (!is_graded && (task.kind != TaskKind::kGeneration || task.origin == nullptr || task.origin->corpora.empty())) {
    return {};
  }
  const bool scores_numbers =
      std::ranges::all_of(outcomes, [](const Outcome& outcome) { return outcome.scores.contains("number_match"); });
  std::vector<std::int64_t> places;
  for (std::int64_t i = 0; i < std::ssize(outcomes); ++i) {
    if (outcomes[i].is_cut_off && (is_graded || scores_numbers || has_unfinished_reasoning(outcomes[i].text))) {
      places.push_back(i);
    }
  }
  return places;
}

std::optional<Task> task_with_room_to_finish(Model& model, const Scoring& scoring, std::span<const Outcome> outcomes,
                                             bool is_graded) {
  std::vector<std::int64_t> places = find_cut_short(scoring.task, outcomes, is_graded);
  if (places.empty()) {
    return std::nullopt;
  }
  places.resize(std::min<std::int64_t>(std::ssize(places), kFirstSample));
  const Task sample = with_further_tokens(with_examples(scoring.task, places), kFurtherTokens);
  const auto tried = run_task(model, scoring.tokenizer, sample, scoring.ranks, scoring.options);
  if (!tried || std::ranges::all_of(*tried, &Outcome::is_cut_off)) {
    return std::nullopt;
  }
  Task task = with_further_tokens(scoring.task, PredictConfig().max_new_tokens);
  // A prompt that fills the context must still leave room for a response.
  task.keeps_prompts = scoring.task.keeps_prompts || std::ranges::none_of(outcomes, &Outcome::is_truncated);
  return task;
}

void check_cut_off_answers(const ComparedModel& judged, const Scoreboard& board, ModelHost& host, ResultDetails& details) {
  const ModelResults& model = board.models[board.judged_model()];
  const Metric& main = model.metrics.front();
  const std::vector<std::int64_t> places = cut_off_mistakes(model.outcomes);
  if (!main.is_binary || response_metric(model, board.kind) != &main || 10 * places.size() < model.outcomes.size()) {
    return;
  }
  const auto is_right = [&main](const Outcome& outcome) {
    return outcome.scores.contains(main.name) && outcome.scores.at(main.name) > 0;
  };
  std::vector<Outcome> finished = model.outcomes;
  const auto rest = places.begin() + std::min<std::int64_t>(kFirstSample, std::ssize(places));
  finish_responses(judged, host, std::vector<std::int64_t>(places.begin(), rest), finished);
  if (std::ranges::count_if(finished, is_right) <= std::ranges::count_if(model.outcomes, is_right)) {
    return;
  }
  finish_responses(judged, host, std::vector<std::int64_t>(rest, places.end()), finished);
  const Metric before = share_metric(main.name, board.models[board.other_model()].outcomes, is_right);
  const Metric after = share_metric(main.name, finished, is_right);
  const bool is_worse = MetricChange::between(before, after).trend == Trend::kWorse;
  details.findings.push_back(
      {is_worse ? FindingKind::kWording : FindingKind::kUnanswered, FindingLevel::kDoubt,
       fmt::format("{} of its {} responses were cut off. When they may finish, {} are right, so raise eval.max_new_tokens",
                   places.size(), finished.size(), after.count().value_or(0))});
}

void check_wordy_baseline(const ComparedModel& baseline, const Scoreboard& board, ModelHost& host, ResultDetails& details) {
  const Task& task = baseline.task;
  const ModelResults& judged = board.models[board.judged_model()];
  const Metric& main = judged.metrics.front();
  const Metric* written = response_metric(judged, board.kind);
  const bool is_constrained = task.constrain || !task.response_schema.empty();
  if (!has_responses(task) || board.is_prose() || written == nullptr || (is_constrained && !is_model_address(baseline.name))) {
    return;
  }
  const std::vector<Outcome>& scored = board.models[board.other_model()].outcomes;
  std::vector<Outcome> finished = scored;
  const Permutation order(stream_key(0, "wordy baseline"), task.size);
  const auto states = std::bind_front(states_answer, std::cref(task));
  WordySample sample;
  for (std::int64_t size = kFirstSample;; size *= 2) {
    std::vector<std::int64_t> places;
    for (std::int64_t i = std::ssize(sample.before); i < std::min(size, task.size); ++i) {
      places.push_back(order(i));
    }
    finish_responses(baseline, host, places, finished);
    for (const std::int64_t i : places) {
      sample.before.push_back(finished[i]);
      sample.after.push_back(judged.outcomes[i]);
      if (!scored[i].correct && states(finished[i])) {
        ++sample.found;
        const bool was_graded_in_part = board.judges_responses(main) && scored[i].is_cut_off;  // by a judge or a reward
        sample.regraded += (written == &main ? finished[i].scores[main.name] > 0 : was_graded_in_part) ? 1 : 0;
      }
    }
    const Metric before = share_metric("stated", sample.before, states);
    const Metric after = share_metric("stated", sample.after, states);
    const MetricChange stated = MetricChange::between(before, after);
    if (sample.found == 0 || stated.trend == Trend::kBetter) {
      return;
    }
    if (stated.trend == Trend::kWorse || size >= std::min(task.size, kLargestSample)) {
      details.findings.push_back(wordy_finding(sample, stated));
      return;
    }
  }
}

}  // namespace rhea
