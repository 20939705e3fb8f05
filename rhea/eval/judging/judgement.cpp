#include "rhea/eval/judging/judgement.h"

#include "rhea/core/printable.h"
#include "rhea/core/random.h"
#include "rhea/data/loader/shuffle.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <set>

namespace rhea {
namespace {

constexpr std::size_t kMostTrialPairs = 20;
constexpr std::size_t kFewestTrialPairs = 5;  // of which guessing passes in under 2 % of the trials

std::int64_t count_score(std::span<const PairVerdict> verdicts, double score) {
  return std::ranges::count(verdicts, score, &PairVerdict::score);
}

// The other answer differs from every reference that the same conversation has.
std::vector<ResponsePair> trial_pairs(std::span<const JudgedExample> examples) {
  const std::int64_t size = std::ssize(examples);
  const Permutation order(stream_key(0, "judge"), size);
  std::vector<ResponsePair> pairs;
  std::set<std::string_view> tried;
  for (std::int64_t i = 0; i < size && pairs.size() < kMostTrialPairs; ++i) {
    const JudgedExample& own = examples[order(i)];
    if (own.reference.empty() || !tried.insert(own.conversation).second) {
      continue;
    }
    std::set<std::string_view> right = {""};
    for (const JudgedExample& example : examples) {
      if (example.conversation == own.conversation) {
        right.insert(example.reference);
      }
    }
    for (std::int64_t shift = 1; shift < size; ++shift) {
      if (const std::string& other = examples[order((i + shift) % size)].reference; !right.contains(other)) {
        pairs.push_back({.conversation = own.conversation, .own = own.reference, .other = other});
        break;
      }
    }
  }
  return pairs;
}

ResponsePair pair_against_baseline(const JudgedExample& example, const std::string& own, const std::string& baseline) {
  return {.conversation = example.conversation, .own = own, .other = baseline, .reference = example.reference};
}

// A reference that competes is not also shown as the right answer. Without one there is nothing to beat, so the pair is a tie.
ResponsePair pair_against_reference(const JudgedExample& example, const std::string& own) {
  return {.conversation = example.conversation, .own = own, .other = example.reference.empty() ? own : example.reference};
}

// Returns an empty string if the judge has named enough winners.
std::string unreadable_replies(std::span<const PairVerdict> verdicts) {
  constexpr std::size_t kShown = 200;
  std::int64_t replies = 0;
  std::int64_t unreadable = 0;
  std::string example;
  for (const PairVerdict& verdict : verdicts) {
    replies += std::ssize(verdict.reasons);
    unreadable += verdict.unreadable;
    if (verdict.unreadable == std::ssize(verdict.reasons) && verdict.unreadable > 0) {
      example = fmt::format(", such as {:?}", shortened(verdict.reasons.front(), kShown));
    }
  }
  return 5 * unreadable > replies ? fmt::format("{} of its {} replies name no winner{}", unreadable, replies, example) : "";
}

std::string contest_sentence(const std::string& name, const std::string& opponent, std::span<const PairVerdict> verdicts) {
  std::string text = fmt::format("Against {}, {} wins {}, ties {} and loses {}", opponent, name, count_score(verdicts, 1),
                                 count_score(verdicts, 0.5), count_score(verdicts, 0));
  if (const auto count = std::ranges::count_if(verdicts, &PairVerdict::follows_position); count > 0) {
    text += fmt::format(". In {} of the ties, the judge's choice changed with the order", count);
  }
  if (const auto count = std::ranges::count_if(verdicts, &PairVerdict::unreadable); count > 0) {
    text += fmt::format(". In {} of the ties, a reply of the judge named no winner", count);
  }
  return text;
}

}  // namespace

Judgement::Judgement(std::string judge, std::string criterion, std::vector<JudgedExample> examples, const AskJudge& ask)
    : judge_(std::move(judge)),
      criterion_(criterion.empty() ? "correct and helpful" : std::move(criterion)),
      examples_(std::move(examples)) {
  const std::vector<ResponsePair> pairs = trial_pairs(examples_);
  if (pairs.size() < kFewestTrialPairs) {
    failure_ =
        fmt::format("it cannot be tried on fewer than {} different prompts with different reference answers", kFewestTrialPairs);
    return;
  }
  trial_ = judge_pairs(ask, criterion_, pairs);
  failure_ = unreadable_replies(trial_);
  if (const std::int64_t right = count_score(trial_, 1); failure_.empty() && 4 * right < 3 * std::ssize(trial_)) {
    failure_ = fmt::format(
        "it prefers a reference to the answer of another example in only {} of {} pairs. Use a stronger judge, or a criterion "
        "that asks for the right answer too",
        right, trial_.size());
  }
}

void Judgement::compare(std::span<const JudgedModel> models, const AskJudge& ask) {
  const bool has_baseline = models.size() > 1;
  opponent_ = has_baseline ? models.front().name : "the references";
  for (std::size_t model = has_baseline ? 1 : 0; model < models.size() && has_verdict(); ++model) {
    std::vector<ResponsePair> pairs;
    for (std::size_t i = 0; i < examples_.size(); ++i) {
      const std::string& own = models[model].responses.at(i);
      pairs.push_back(has_baseline ? pair_against_baseline(examples_[i], own, models.front().responses.at(i))
                                   : pair_against_reference(examples_[i], own));
    }
    contests_[model] = {.name = models[model].name, .verdicts = judge_pairs(ask, criterion_, pairs)};
    failure_ = unreadable_replies(contests_[model].verdicts);
  }
  if (!has_verdict()) {
    contests_.clear();
  }
}

double Judgement::score(std::size_t model, std::size_t example) const {
  return contests_.contains(model) ? contests_.at(model).verdicts.at(example).score : PairVerdict().score;
}

std::vector<std::string> Judgement::reasons(std::size_t model, std::size_t example) const {
  return contests_.contains(model) ? contests_.at(model).verdicts.at(example).reasons : std::vector<std::string>();
}

std::vector<std::string> Judgement::summary() const {
  if (!has_verdict()) {
    return {fmt::format("The judge {} gives no verdict, because {}", judge_, failure_)};
  }
  std::vector<std::string> sentences = {
      fmt::format("win_rate is the opinion of the model {}, by the criterion {:?}. A tie counts half. In its trial, this judge "
                  "preferred the reference to the answer of another example in {} of {} pairs",
                  judge_, criterion_, count_score(trial_, 1), trial_.size())};
  if (!contests_.contains(0)) {
    sentences.push_back(
        fmt::format("The win rate of {} is 50 % by definition, since the others are compared with it", opponent_));
  }
  for (const auto& [model, contest] : contests_) {
    sentences.push_back(contest_sentence(contest.name, opponent_, contest.verdicts));
  }
  return sentences;
}

nlohmann::ordered_json Judgement::json() const {
  return {{"model", judge_},
          {"criterion", criterion_},
          {"opponent", opponent_},
          {"trial", {{"pairs", trial_.size()}, {"right", count_score(trial_, 1)}}},
          {"has_verdict", has_verdict()}};
}

}  // namespace rhea
