#include "rhea/finetune/grpo/episodes/episode_outcomes.h"

#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/error.h"
#include "rhea/core/json_text.h"
#include "rhea/core/log.h"
#include "rhea/distributed/process_group.h"
#include "rhea/eval/scores/run_task.h"
#include "rhea/finetune/grpo/reward_sum.h"

#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>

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

void set_played(Outcome& outcome, const Rollout& rollout) {
  outcome.text = transcript_of(rollout.messages);
  outcome.generated = rollout.tokens;
  outcome.is_cut_off = rollout.is_truncated;
  outcome.scores["reward"] = rollout.reward;
  if (rollout.has_timed_out) {
    outcome.scores[kUnscored] = 1;
  }
}

std::vector<ResponseTokens> responses_of_episode(const Rollout& rollout) {
  std::vector<ResponseTokens> responses;
  for (std::size_t i = 0; i < rollout.tokens.size(); ++i) {
    if (!rollout.is_sampled[i]) {
      continue;
    }
    if (i == 0 || !rollout.is_sampled[i - 1]) {
      responses.emplace_back();
    }
    responses.back().push_back(rollout.tokens[i]);
  }
  return responses;
}

void warn_of_overdue_replies(std::span<const Outcome> outcomes) {
  const auto timeouts =
      std::ranges::count_if(outcomes, [](const Outcome& outcome) { return outcome.scores.contains(kUnscored); });
  if (timeouts > 0) {
    log_warning(
        "{} of {} evaluated episodes ended because a reply was overdue (grpo.turn_timeout_seconds), so their reward is null",
        timeouts, outcomes.size());
  }
}

}  // namespace

PlayedTask play_task(Model& model, const Tokenizer& tokenizer, const Task& task, const Reward& reward,
                     const Environment& environment, const RunTaskOptions& options, const PlayOptions& play) {
  const RolloutOptions greedy{
      .temperature = 0,
      .end_tokens = task.end_tokens,
      .engine = {.max_requests = options.batch_size, .cache_tokens = options.cache_tokens, .vocab_size = tokenizer.vocab_size()},
      .format = task.format};
  std::vector<Example> examples;
  EpisodeOverrides overrides{.script = play.script};
  for (std::int64_t i = play.first; i < task.size; i += play.stride) {
    examples.push_back(task.example(i, kUnlimitedContext));
    overrides.max_new_tokens.push_back(examples.back().max_new_tokens);
  }
  EpisodePlayer player(model, tokenizer, greedy, &environment, std::move(overrides));
  std::vector<Rollout> prompts;
  std::vector<Outcome> outcomes;
  for (const Example& example : examples) {
    if (std::ssize(example.prompt) <= player.context()) {
      prompts.push_back(prompt_of_example(example, std::ssize(outcomes)));
    }
    outcomes.push_back(unplayed_outcome(example));
  }
  const auto at_once = static_cast<std::size_t>(options.batch_size);  // each may hold an environment of the program
  std::vector<std::vector<ResponseTokens>> responses(outcomes.size());
  for (std::size_t begin = 0; begin < prompts.size(); begin += at_once) {
    std::vector<Rollout> batch =
        player.play(std::span(prompts).subspan(begin, std::min(at_once, prompts.size() - begin)), {}, /*seed=*/0);
    score_batch(reward, batch);
    for (std::size_t i = 0; i < batch.size(); ++i) {
      const Rollout& rollout = batch[i];
      set_played(outcomes[rollout.group], rollout);
      responses[rollout.group] = responses_of_episode(rollout);
    }
  }
  warn_of_overdue_replies(outcomes);
  return {.outcomes = std::move(outcomes), .responses = std::move(responses)};
}

std::vector<Outcome> gather_played(std::span<const Outcome> own, const Task& task, ProcessGroup& ranks) {
  nlohmann::json share = nlohmann::json::array();
  for (const Outcome& outcome : own) {
    share.push_back(nlohmann::json::array({outcome.text, outcome.generated, outcome.is_cut_off, outcome.scores}));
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
      for (const auto& [name, score] : played[3].items()) {
        outcome.scores[name] = score.is_null() ? kNoReward : score.get<double>();
      }
      i += ranks.size();
    }
  }
  return outcomes;
}

}  // namespace rhea
