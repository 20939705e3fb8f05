#include "rhea/finetune/grpo/episodes/episode_outcomes.h"

#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/error.h"
#include "rhea/core/json_text.h"
#include "rhea/core/log.h"
#include "rhea/distributed/process_group.h"
#include "rhea/finetune/grpo/reward_sum.h"

#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

std::string transcript_of(std::span<const jinja::Value> messages) {
  std::vector<std::string> lines;
  for (const jinja::Value& message : messages) {
    std::string line = fmt::format("{}: {}", string_field(message, "role"), content_text(message));
    for (const jinja::Value& call : list_field(message, "tool_calls")) {
      line += jinja::to_json(get_field(call, "function"), {});
    }
    lines.push_back(std::move(line));
  }
  return fmt::to_string(fmt::join(lines, "\n"));
}

Outcome unplayed_outcome(const Example& example) {
  return {
      .index = example.index, .question = example.question, .reference = example.reference, .scores = {{"reward", kNoReward}}};
}

Rollout prompt_of_example(const Example& example, std::int64_t place) {
  return {.group = place,
          .prompt_tokens = example.prompt,
          .prompt = example.question,
          .reference = example.reference,
          .record = {.document = example.index, .columns = example.columns}};
}

void set_played(Outcome& outcome, const Rollout& rollout, const EpisodeDetails& details) {
  outcome.text = transcript_of(details.messages);
  outcome.generated = rollout.tokens;
  outcome.is_cut_off = rollout.is_truncated;
  outcome.scores["reward"] = rollout.reward;
}

}  // namespace

std::vector<Outcome> play_task(Model& model, const Tokenizer& tokenizer, const Task& task, const Reward& reward,
                               const Environment& environment, const RunTaskOptions& options, std::int64_t first,
                               std::int64_t stride) {
  RolloutOptions greedy{
      .temperature = 0,
      .end_tokens = task.end_tokens,
      .engine = {.max_requests = options.batch_size, .cache_tokens = options.cache_tokens, .vocab_size = tokenizer.vocab_size()}};
  std::vector<Example> examples;
  for (std::int64_t i = first; i < task.size; i += stride) {
    greedy.max_new_tokens = examples.emplace_back(task.example(i, kUnlimitedContext)).max_new_tokens;
  }
  EpisodePlayer player(model, tokenizer, greedy, &environment);
  std::vector<Rollout> prompts;
  std::vector<Outcome> outcomes;
  for (const Example& example : examples) {
    if (std::ssize(example.prompt) <= player.context()) {
      prompts.push_back(prompt_of_example(example, std::ssize(outcomes)));
    }
    outcomes.push_back(unplayed_outcome(example));
  }
  const auto at_once = static_cast<std::size_t>(options.batch_size);  // each may hold an environment of the program
  std::int64_t timeouts = 0;
  for (std::size_t begin = 0; begin < prompts.size(); begin += at_once) {
    EpisodeBatch batch =
        player.play(std::span(prompts).subspan(begin, std::min(at_once, prompts.size() - begin)), {}, /*seed=*/0);
    score_batch(reward, batch);
    for (std::size_t i = 0; i < batch.size(); ++i) {
      set_played(outcomes[batch.rollouts[i].group], batch.rollouts[i], batch.details[i]);
    }
    timeouts += std::ranges::count_if(batch.details, &EpisodeDetails::has_timed_out);
  }
  if (timeouts > 0) {
    log_warning(
        "{} of {} evaluated episodes ended because a reply was overdue (grpo.turn_timeout_seconds), which distorts the score",
        timeouts, outcomes.size());
  }
  return outcomes;
}

std::vector<Outcome> gather_played(std::span<const Outcome> own, const Task& task, ProcessGroup& ranks) {
  nlohmann::json share = nlohmann::json::array();
  for (const Outcome& outcome : own) {
    share.push_back(nlohmann::json::array({outcome.text, outcome.generated, outcome.is_cut_off, outcome.scores.at("reward")}));
  }
  std::vector<Outcome> outcomes(task.size);
  std::int64_t rank = 0;
  for (const std::string& text : all_gather(ranks, dump_json(share, kNoIndent, InvalidUtf8::kReplace))) {
    std::int64_t i = rank++;
    for (const nlohmann::json& played : parse_json(text)) {
      Outcome& outcome = outcomes.at(i);
      outcome = unplayed_outcome(task.example(i, kUnlimitedContext));
      played[0].get_to(outcome.text);
      played[1].get_to(outcome.generated);
      played[2].get_to(outcome.is_cut_off);
      outcome.scores["reward"] = played[3].is_null() ? kNoReward : played[3].get<double>();
      i += ranks.size();
    }
  }
  return outcomes;
}

void fill_null_rewards(std::span<Outcome> outcomes) {
  double sum = kNoReward;
  std::size_t nulls = 0;
  for (const Outcome& outcome : outcomes) {
    sum = add_reward(sum, outcome.scores.at("reward"));
    nulls += std::isnan(outcome.scores.at("reward")) ? 1 : 0;
  }
  if (nulls == 0) {
    return;
  }
  if (nulls == outcomes.size()) {
    fail("the reward is null for all {} evaluated prompts, so the model has no score", nulls);
  }
  if (log_rank() == 0) {
    log_warning("the reward is null for {} of {} evaluated prompts, so its mean is that of the others", nulls, outcomes.size());
  }
  for (Outcome& outcome : outcomes) {
    double& reward = outcome.scores.at("reward");
    reward = std::isnan(reward) ? sum / static_cast<double>(outcomes.size() - nulls) : reward;
  }
}

}  // namespace rhea
