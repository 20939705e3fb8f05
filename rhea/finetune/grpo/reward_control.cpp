#include "rhea/finetune/grpo/reward_control.h"

#include "rhea/core/error.h"
#include "rhea/core/random.h"
#include "rhea/data/loader/shuffle.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/scores/label_metrics.h"
#include "rhea/finetune/grpo/episodes/episode_outcomes.h"
#include "rhea/finetune/grpo/reward_inputs.h"
#include "rhea/finetune/grpo/reward_sum.h"
#include "rhea/finetune/selection/reward_floor.h"

#include <algorithm>

namespace rhea {
namespace {

// Returns the example that each one borrows from. They form one cycle, in a random order, since neighbors may share an answer.
std::vector<std::int64_t> choose_lenders(std::int64_t size) {
  const Permutation order(stream_key(0, "control"), size);
  std::vector<std::int64_t> lenders(size);
  for (std::int64_t i = 0; i < size; ++i) {
    lenders[order(i)] = order((i + 1) % size);
  }
  return lenders;
}

std::vector<Outcome> score_borrowed_completions(const Reward& reward, const Task& task, const Tokenizer& tokenizer,
                                                std::span<const Outcome> outcomes, std::span<const std::int64_t> lenders,
                                                bool is_hosted) {
  std::vector<Outcome> borrowed;
  for (const std::int64_t lender : lenders) {
    const Outcome& own = outcomes[borrowed.size()];
    const Outcome& other = outcomes[lender];
    borrowed.push_back({.index = own.index,
                        .question = own.question,
                        .reference = own.reference,
                        .text = other.text,
                        .is_cut_off = other.is_cut_off,
                        .generated = other.generated});
  }
  std::vector<Rollout> batch = rollouts_of_outcomes(task, borrowed, tokenizer, is_hosted);
  score_batch(reward, batch);
  for (std::size_t i = 0; i < borrowed.size(); ++i) {
    borrowed[i].scores["reward"] = batch[i].reward;
  }
  return borrowed;
}

// An episode that outlasts its lender's goes on with the next one in the cycle that has this turn. Ending it instead would let a
// model beat its control by trying the same answers in turn everywhere. Beyond the longest episode, the last response repeats.
ResponseTokens borrowed_turn(const PlayedTask& played, std::span<const std::int64_t> lenders, std::int64_t example,
                             std::int64_t turn) {
  const std::vector<ResponseTokens>* longest = &played.responses[lenders[example]];
  for (std::int64_t lender = lenders[example]; lender != example && std::ssize(*longest) <= turn;) {
    lender = lenders[lender];
    if (played.responses[lender].size() > longest->size()) {
      longest = &played.responses[lender];
    }
  }
  return longest->at(std::min<std::int64_t>(turn, std::ssize(*longest) - 1));
}

std::vector<Outcome> score_borrowed_episodes(const Reward& reward, const Task& task, const Tokenizer& tokenizer, Model* model,
                                             const RunTaskOptions& options) {
  if (model == nullptr || task.origin == nullptr) {
    fail("episodes can be replayed only for a local model, on a dataset's own prompts");
  }
  const auto environment = find_environment(reward, task.origin->dataset, tokenizer, task.end_tokens);
  const PlayedTask played = play_task(*model, tokenizer, task, reward, *environment, options);
  const std::vector<std::int64_t> lenders = choose_lenders(task.size);
  const auto borrow = [&](std::int64_t example, std::int64_t turn) { return borrowed_turn(played, lenders, example, turn); };
  return play_task(*model, tokenizer, task, reward, *environment, options, {.script = borrow}).outcomes;
}

}  // namespace

std::vector<Outcome> score_borrowed_responses(const Reward& reward, const Task& task, const Tokenizer& tokenizer,
                                              std::span<const Outcome> outcomes, Model* model, const RunTaskOptions& options) {
  const std::vector<std::int64_t> lenders = choose_lenders(std::ssize(outcomes));
  std::vector<Outcome> control = plays_episodes(reward)
                                     ? score_borrowed_episodes(reward, task, tokenizer, model, options)
                                     : score_borrowed_completions(reward, task, tokenizer, outcomes, lenders, model == nullptr);
  apply_reward_floor(control, std::min(reward_floor(control), reward_floor(outcomes)));
  return control;
}

std::vector<Outcome> score_constant_response(const Reward& reward, const Task& task, const Tokenizer& tokenizer,
                                             std::span<const Outcome> outcomes, bool is_hosted) {
  const MajorityBaseline majority = majority_baseline(outcomes);
  if (plays_episodes(reward) || majority.label.empty() || majority.count < 2) {
    return {};
  }
  const auto merit = [&majority](const Outcome& outcome) {
    return std::pair(outcome.reference == majority.label, outcome.scores.at("reward"));
  };
  const std::int64_t best = std::ranges::max_element(outcomes, {}, merit) - outcomes.begin();
  const std::vector<std::int64_t> lenders(outcomes.size(), best);
  std::vector<Outcome> control = score_borrowed_completions(reward, task, tokenizer, outcomes, lenders, is_hosted);
  apply_reward_floor(control, std::min(reward_floor(control), reward_floor(outcomes)));
  return control;
}

}  // namespace rhea
