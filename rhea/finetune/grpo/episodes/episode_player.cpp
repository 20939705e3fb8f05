#include "rhea/finetune/grpo/episodes/episode_player.h"

#include "rhea/chat/response_format.h"
#include "rhea/core/clock.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/random.h"
#include "rhea/data/table/response_lines.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/finetune/grpo/reward_inputs.h"
#include "rhea/finetune/grpo/reward_sum.h"
#include "rhea/inference/cache_size.h"
#include "rhea/tokenizers/text_stream.h"

#include <algorithm>

namespace rhea {
namespace {

constexpr double kReplyPollSeconds = 0.02;

EngineOptions engine_options_for(const Model& model, EngineOptions options, bool keeps_finished) {
  if (options.cache_tokens == 0) {
    options.cache_tokens = training_cache_tokens(model, options);
  }
  if (keeps_finished) {
    options.idle_tokens = options.cache_tokens;
  }
  return options;
}

std::vector<std::int32_t> tokens_so_far(const Rollout& rollout) {
  std::vector<std::int32_t> tokens = rollout.prompt_tokens;
  tokens.insert(tokens.end(), rollout.tokens.begin(), rollout.tokens.end());
  return tokens;
}

Completion scripted_completion(const ResponseTokens& response, std::int64_t limit, std::span<const std::int32_t> end_tokens) {
  Completion completion;
  for (const std::int32_t id : std::span(response).first(std::min<std::size_t>(limit, response.size()))) {
    completion.tokens.push_back({.id = id});
  }
  if (std::ranges::count(end_tokens, completion.tokens.back().id) > 0) {
    completion.reason = FinishReason::kEndToken;
  }
  return completion;
}

}  // namespace

std::unique_ptr<Environment> find_environment(const Reward& reward, const DatasetConfig& dataset, const Tokenizer& tokenizer,
                                              std::span<const std::int32_t> end_tokens) {
  if (!plays_episodes(reward)) {
    return nullptr;
  }
  const RewardSum& sum = *reward.score.target<RewardSum>();
  return std::make_unique<Environment>(
      Environment{.program = sum.program,
                  .chat = EpisodeChat(dataset, tokenizer, {end_tokens.begin(), end_tokens.end()}),
                  .max_turns = sum.max_turns,
                  .turn_timeout_seconds = sum.turn_timeout_seconds,
                  .context = sum.context,
                  .lines = table_of_lines(dataset)});
}

EpisodePlayer::EpisodePlayer(Model& model, const Tokenizer& tokenizer, const RolloutOptions& options,
                             const Environment* environment, EpisodeOverrides overrides)
    : tokenizer_(&tokenizer),
      options_(options),
      environment_(environment),
      overrides_(std::move(overrides)),
      engine_(model, engine_options_for(model, options.engine, /*keeps_finished=*/environment != nullptr)) {}

std::vector<Rollout> EpisodePlayer::play(std::span<const Rollout> prompts, GroupMembers members, std::uint64_t seed) {
  batch_ = {};
  members_ = members;
  seed_ = seed;
  waits_for_replies_ = true;
  stalled_since_.reset();
  for (Rollout prompt : prompts) {
    prompt.format = options_.format;
    if (environment_ != nullptr) {
      environment_->chat.read_prompt(prompt);
    }
    for (std::int64_t member = members.first; member < members.end; ++member) {
      batch_.push_back(prompt);
    }
  }
  for (std::size_t index = 0; index < batch_.size(); ++index) {
    if (environment_ == nullptr) {
      generate(index);
    } else {
      batch_[index].episode = environment_->program->next_episode();
      show_lines_as_json(environment_->lines.get(), batch_[index]);
      ask(index);
    }
  }
  do {
    for (const std::size_t index : std::exchange(ended_turns_, {})) {
      ask(index);
    }
    take_replies();
  } while (engine_.step() || !waiting_.empty() || !ended_turns_.empty());
  if (options_.engine.cache_tokens == 0 && engine_.stats().preemptions > 0 && !std::exchange(has_warned_of_cache_, true)) {
    log_warning("the KV cache ran out of memory, so completions were computed twice. Lower grpo.rollout_batch_size");
  }
  return std::move(batch_);
}

std::int64_t EpisodePlayer::context() const {
  const bool has_own = environment_ != nullptr && environment_->context > 0;
  return has_own ? std::min(environment_->context, engine_.context()) : engine_.context();
}

std::int64_t EpisodePlayer::max_new_tokens(const Rollout& rollout) const {
  return overrides_.max_new_tokens.empty() ? options_.max_new_tokens : overrides_.max_new_tokens.at(rollout.group);
}

void EpisodePlayer::generate(std::size_t index) {
  const Rollout& rollout = batch_[index];
  const std::int64_t most = std::min(max_new_tokens(rollout), context() + 1 - std::ssize(rollout.prompt_tokens));
  const std::int64_t limit = std::max<std::int64_t>(1, most - std::ssize(rollout.tokens));
  if (overrides_.script) {
    const ResponseTokens response = overrides_.script(rollout.group, rollout.turns);
    end_turn(index, scripted_completion(response, limit, options_.end_tokens));
    return;
  }
  const std::uint64_t member = members_.first + (index % (members_.end - members_.first));
  const auto turn = static_cast<std::uint64_t>(rollout.turns);
  const PhiloxBlock bits = philox(seed_, rollout.group, (turn << 32U) | member);
  engine_.submit({.prompt = tokens_so_far(rollout),
                  .max_new_tokens = limit,
                  .sampling = {.temperature = options_.temperature, .seed = (std::uint64_t{bits[0]} << 32U) | bits[1]},
                  .end_tokens = options_.end_tokens,
                  .logprobs = true,
                  .on_finish = [this, index](const Completion& completion) { end_turn(index, completion); }});
}

void EpisodePlayer::end_turn(std::size_t index, const Completion& completion) {
  Rollout& rollout = batch_[index];
  const std::string_view opening =
      ResponseFormat::or_common(rollout.format).thought_opened_by(tokenizer_->decode(tokens_so_far(rollout)));
  for (const ScoredToken& token : completion.tokens) {
    rollout.tokens.push_back(token.id);
    rollout.is_sampled.push_back(true);
    rollout.logprobs.push_back(token.logprob);
  }
  rollout.is_truncated = completion.reason != FinishReason::kEndToken;
  decode_completion(rollout, *tokenizer_, options_.end_tokens);
  if (environment_ == nullptr) {
    return;
  }
  const auto turn = std::span(rollout.tokens).last(completion.tokens.size());
  rollout.response =
      response_text(*tokenizer_, turn, options_.end_tokens, opening, rollout.format, [&rollout] { return rollout.tools; });
  const std::string text = to_valid_text(tokenizer_->decode(turn.first(turn.size() - (rollout.is_truncated ? 0 : 1))));
  const TableSpec* lines = environment_->lines.get();
  rollout.messages.push_back(
      parse_response(with_response_as_json(lines, rollout, std::string(opening) + text), rollout.tools, rollout.format));
  show_lines_as_json(lines, rollout);
  if (++rollout.turns < environment_->max_turns && !rollout.is_truncated) {
    ended_turns_.push_back(index);
  }
}

void EpisodePlayer::ask(std::size_t index) {
  const std::int64_t request = environment_->program->ask_for_turn(batch_[index]);
  waiting_[request] = {.index = index, .since = monotonic_seconds()};
}

// After one late reply, the batches depend on the timing anyway.
bool EpisodePlayer::should_wait_for(std::size_t replies) {
  constexpr double kPromptReplySeconds = 0.25;
  if (replies >= waiting_.size()) {
    return false;
  }
  waits_for_replies_ = waits_for_replies_ && monotonic_seconds() < waiting_.rbegin()->second.since + kPromptReplySeconds;
  return waits_for_replies_;
}

void EpisodePlayer::take_replies() {
  if (waiting_.empty()) {
    return;
  }
  const EngineStats engine = engine_.stats();
  double seconds = engine.running + engine.waiting == 0 ? kReplyPollSeconds : 0;
  std::map<std::int64_t, ProgramReply> replies;
  do {
    for (ProgramReply& reply : environment_->program->receive(std::exchange(seconds, kReplyPollSeconds))) {
      stalled_since_.reset();
      for (auto earlier = waiting_.begin(); earlier != waiting_.lower_bound(reply.request); ++earlier) {
        earlier->second.is_overtaken = true;
      }
      if (waiting_.contains(reply.request)) {  // else it has timed out
        replies[reply.request] = std::move(reply);
      }
    }
  } while (should_wait_for(replies.size()));
  for (const auto& [request, reply] : replies) {
    const std::size_t index = waiting_.at(request).index;
    for (auto later = waiting_.erase(waiting_.find(request)); later != waiting_.end(); ++later) {
      later->second.since = monotonic_seconds();  // the program may answer one request after the other
    }
    if (batch_[index].turns == 0) {
      begin_episode(index, reply);
    } else {
      continue_episode(index, reply);
    }
  }
  end_overdue_episodes();
}

// Requests that may be queued behind an overdue one get a new start, so that one slow tool costs one episode.
void EpisodePlayer::end_overdue_episodes() {
  const double now = monotonic_seconds();
  bool is_behind_overdue = false;
  for (auto& [request, waiting] : waiting_) {
    Rollout& rollout = batch_[waiting.index];
    if (rollout.turns == 0) {
      environment_->program->require_reply_since(waiting.since);
    } else if (is_behind_overdue) {
      waiting.since = now;
    } else if (now > waiting.since + environment_->turn_timeout_seconds) {
      rollout.has_timed_out = true;
      is_behind_overdue = !waiting.is_overtaken;
      if (is_behind_overdue && stalled_since_) {
        environment_->program->require_reply_since(*stalled_since_);
      } else if (is_behind_overdue) {
        stalled_since_ = waiting.since;
      }
    }
  }
  std::erase_if(waiting_, [this](const auto& entry) { return batch_[entry.second.index].has_timed_out; });
}

void EpisodePlayer::begin_episode(std::size_t index, const ProgramReply& reply) {
  Rollout& rollout = batch_[index];
  if (reply.score) {
    environment_->program->report(R"(gave a reward before the first response. Answer a request whose "turn" is 0 with {})");
  }
  if (!reply.prompt.empty()) {
    rollout.prompt_messages = reply.prompt;
  }
  rollout.prompt_messages.insert(rollout.prompt_messages.end(), reply.messages.begin(), reply.messages.end());
  if (!reply.tools.is_none()) {
    rollout.tools = reply.tools;
  }
  if (!reply.prompt.empty() || !reply.messages.empty() || !reply.tools.is_none()) {
    environment_->chat.render_prompt(rollout);
  }
  environment_->chat.require_tools_in_prompt(rollout);
  if (std::ssize(rollout.prompt_tokens) > context()) {
    fail("an episode begins with {} tokens, but the context has {}. Raise training.seq_len", rollout.prompt_tokens.size(),
         context());
  }
  generate(index);
}

// As in TRL, replies that leave no room for a response are dropped, and the episode ends before them.
void EpisodePlayer::continue_episode(std::size_t index, const ProgramReply& reply) {
  Rollout& rollout = batch_[index];
  if (!reply.prompt.empty() || !reply.tools.is_none() || (reply.score && !reply.messages.empty())) {
    environment_->program->report(R"(must answer a response with either "messages" or rewards)");
  }
  rollout.score_of_program = reply.score;
  if (reply.messages.empty()) {
    return;
  }
  const std::vector<std::int32_t> tokens = environment_->chat.reply_tokens(rollout, reply.messages, rollout.tokens.back());
  const std::int64_t length = std::ssize(rollout.tokens) + std::ssize(tokens);
  if (length >= max_new_tokens(rollout) || std::ssize(rollout.prompt_tokens) + length >= context()) {
    rollout.is_truncated = true;
    return;
  }
  rollout.tokens.insert(rollout.tokens.end(), tokens.begin(), tokens.end());
  rollout.is_sampled.resize(rollout.tokens.size(), false);
  rollout.logprobs.resize(rollout.tokens.size(), 0);
  rollout.messages.insert(rollout.messages.end(), reply.messages.begin(), reply.messages.end());
  generate(index);
}

}  // namespace rhea
