#include "rhea/eval/scores/response_checks.h"

#include "rhea/core/random.h"
#include "rhea/data/loader/shuffle.h"
#include "rhea/eval/scores/distinct_inputs.h"
#include "rhea/eval/scores/statistics.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/eval/tasks/document_task.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <set>

namespace rhea {
namespace {

using TextOfOutcome = std::function<std::string(const Outcome&)>;
// Returns the response that `own` gets in a control.
using BorrowResponse = std::function<std::string(const Outcome& own, const Outcome& other)>;

double repeated_share(std::string_view text) {
  constexpr std::int64_t kRun = 4;
  const std::vector<std::string> words = words_of(text);
  const std::int64_t runs = std::ssize(words) - kRun + 1;
  std::set<std::vector<std::string_view>> distinct;
  for (std::int64_t i = 0; i < runs; ++i) {
    distinct.emplace(words.begin() + i, words.begin() + i + kRun);
  }
  return runs > 0 ? 1 - (static_cast<double>(distinct.size()) / static_cast<double>(runs)) : 0;
}

ResponseStyle style_of(std::span<const Outcome> outcomes, const TextOfOutcome& text, const PerOutcome& is_cut_off,
                       std::span<const std::int64_t> inputs) {
  const PerOutcome words = [&text](const Outcome& outcome) { return static_cast<double>(words_of(text(outcome)).size()); };
  const PerOutcome repetition = [&text](const Outcome& outcome) { return repeated_share(text(outcome)); };
  ResponseStyle style{.words = ratio_metric("words", outcomes, words),
                      .repetition = ratio_metric("repetition", outcomes, repetition),
                      .cut_off = ratio_metric("cut_off", outcomes, is_cut_off)};
  style.cut_off.is_binary = true;
  for (Metric* fault : {&style.repetition, &style.cut_off}) {
    fault->is_fraction = true;
    fault->direction = false;
    count_by_input({fault, 1}, inputs);
  }
  return style;
}

// Both are sorted.
std::vector<std::string> without_words(const std::vector<std::string>& words, const std::vector<std::string>& removed) {
  std::vector<std::string> rest;
  std::ranges::set_difference(words, removed, std::back_inserter(rest));
  return rest;
}

std::string with_other_prompt(std::string_view response, std::string_view old_prompt, std::string_view new_prompt) {
  const std::vector<std::string> before = sorted_words(old_prompt);
  const std::vector<std::string> after = sorted_words(new_prompt);
  const std::vector<std::string> form = without_words(sorted_words(response), without_words(before, after));
  return fmt::format("{} {}", fmt::join(form, " "), fmt::join(without_words(after, before), " "));
}

using BorrowingGroups = std::map<std::string, std::vector<std::int64_t>>;

// Tells for each example whether its last message recurs, always with the same reference.
std::vector<bool> find_stock_exchanges(std::span<const Outcome> outcomes) {
  std::map<std::string_view, std::multiset<std::string_view>> references;
  for (const Outcome& outcome : outcomes) {
    references[outcome.question].insert(outcome.reference);
  }
  std::vector<bool> is_stock;
  for (const Outcome& outcome : outcomes) {
    const auto& of_question = references.at(outcome.question);
    is_stock.push_back(of_question.size() > 1 && *of_question.begin() == *of_question.rbegin());
  }
  return is_stock;
}

// Numbers the system prompts that each set a task: many examples share one, and their references differ. The rest get 0.
std::vector<std::int64_t> number_subtasks(const Task& task, std::span<const Outcome> outcomes) {
  constexpr std::size_t kFewestOfSubtask = 10;
  const auto ends_turn = [&task](std::int32_t token) { return std::ranges::count(task.end_tokens, token) > 0; };
  std::map<std::vector<std::int32_t>, std::vector<std::int64_t>> by_first_turn;
  for (std::int64_t i = 0; i < task.size; ++i) {
    std::vector<std::int32_t> prompt = task.example(i, kUnlimitedContext).prompt;
    if (std::ranges::count_if(prompt, ends_turn) > 1) {
      prompt.erase(std::ranges::find_if(prompt, ends_turn), prompt.end());
      by_first_turn[prompt].push_back(i);
    }
  }
  std::vector<std::int64_t> numbers(outcomes.size());
  for (const auto& entry : by_first_turn) {
    const std::vector<std::int64_t>& members = entry.second;
    const auto differs = [&](std::int64_t i) { return outcomes[i].reference != outcomes[members.front()].reference; };
    if (members.size() >= kFewestOfSubtask && std::ranges::any_of(members, differs)) {
      for (const std::int64_t i : members) {
        numbers[i] = members.front() + 1;
      }
    }
  }
  return numbers;
}

// Returns the groups whose examples exchange their responses, each in a fixed random order. In chats of several turns, the place
// of a response and stock exchanges such as farewells are part of the form.
BorrowingGroups borrowing_groups(const Task& task, std::span<const Outcome> outcomes) {
  const std::int64_t size = std::ssize(outcomes);
  const bool has_examples = task.example && task.size == size;
  const std::vector<bool> is_continued = has_examples ? find_continued_examples(task) : std::vector<bool>(size);
  const std::vector<std::int64_t> subtasks = has_examples ? number_subtasks(task, outcomes) : std::vector<std::int64_t>(size);
  const std::vector<bool> is_stock = find_stock_exchanges(outcomes);
  const bool keeps_stock = std::ranges::count(is_continued, true) > 0 && std::ranges::count(is_stock, false) > 1;
  const Permutation order(stream_key(0, "control"), size);
  BorrowingGroups groups;
  for (std::int64_t place = 0; place < size; ++place) {
    const std::int64_t i = order(place);
    if (keeps_stock && is_stock[i]) {
      continue;
    }
    const char* later = is_continued[i] ? "middle" : "last";
    groups[fmt::format("{} {}", subtasks[i], i > 0 && is_continued[i - 1] ? later : "first")].push_back(i);
  }
  return groups;
}

// Each example of a group borrows from the one that stands some places further. A small set is shuffled several times, which
// takes the luck of the pairing out of its score.
Baseline shuffled_baseline(BaselineKind kind, const Task& task, std::span<const Outcome> outcomes, const BorrowResponse& borrow) {
  constexpr std::size_t kPairs = 100;
  const BorrowingGroups groups = borrowing_groups(task, outcomes);
  Baseline baseline{.kind = kind};
  for (std::size_t shift = 0; shift < std::min(1 + (kPairs / outcomes.size()), outcomes.size() - 1); ++shift) {
    std::vector<std::int64_t> lenders = sample_indices(std::ssize(outcomes), /*most=*/0);
    for (const auto& [name, order] : groups) {
      for (std::size_t i = 0; order.size() > 1 && i < order.size(); ++i) {
        lenders[order[i]] = order[(i + 1 + (shift % (order.size() - 1))) % order.size()];
      }
    }
    baseline.draws.push_back(
        score_responses(task, outcomes, [&](std::size_t i) { return borrow(outcomes[i], outcomes[lenders[i]]); }));
  }
  return baseline;
}

Baseline shuffled_with_prompts(const Task& task, std::span<const Outcome> outcomes) {
  const BorrowResponse adapt = [&task](const Outcome& own, const Outcome& other) {
    return with_other_prompt(response_of(other, task.kind), other.question, own.question);
  };
  Baseline baseline = shuffled_baseline(BaselineKind::kShuffledWithPrompt, task, outcomes, adapt);
  for (Outcome& outcome : std::views::join(baseline.draws)) {
    outcome = {.scores = {{"token_f1", outcome.scores.at("token_f1")}}};
  }
  return baseline;
}

}  // namespace

const std::string& response_of(const Outcome& outcome, TaskKind kind) {
  return kind == TaskKind::kPreference ? outcome.answer : outcome.text;
}

ResponseChecks check_style(TaskKind kind, std::span<const Outcome> outcomes, std::span<const std::int64_t> inputs) {
  const TextOfOutcome response = [kind](const Outcome& outcome) { return response_of(outcome, kind); };
  const PerOutcome never = [](const Outcome& /*outcome*/) { return 0.0; };
  return {.style = style_of(outcomes, response, &Outcome::is_cut_off, inputs),
          .style_of_references = style_of(outcomes, &Outcome::reference, never, inputs)};
}

std::optional<ResponseChecks> check_responses(const Task& task, std::span<const Outcome> outcomes,
                                              std::span<const std::int64_t> inputs) {
  if (std::ranges::all_of(outcomes, [](const Outcome& outcome) { return outcome.generated.empty(); })) {
    return std::nullopt;
  }
  ResponseChecks checks = check_style(task.kind, outcomes, inputs);
  const auto& scores = outcomes.front().scores;
  if (outcomes.size() < 2 || !(scores.contains("exact_match") || scores.contains("accuracy"))) {
    return checks;  // prompts for a reward may have no references
  }
  const BorrowResponse borrow = [&task](const Outcome& /*own*/, const Outcome& other) { return response_of(other, task.kind); };
  checks.baselines = score_constants_and_echoes(task, outcomes);
  checks.baselines.push_back(shuffled_baseline(BaselineKind::kShuffled, task, outcomes, borrow));
  if (scores.contains("token_f1") && !scores.contains("json_match")) {
    checks.baselines.push_back(shuffled_with_prompts(task, outcomes));
  }
  return checks;
}

}  // namespace rhea
