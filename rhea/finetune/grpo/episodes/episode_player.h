// Samples completions, or plays episodes of several turns with a program (reward_program.h has the protocol).
//
// The engine decodes the other episodes while one waits for its reply, and keeps that episode's KV cache. Outside fp32 on a CPU,
// a token's rounding depends on the batch that it is computed in. So for as long as replies come within a quarter of a second,
// the engine waits for them, which makes every batch the same in each run.
#pragma once

#include "rhea/finetune/grpo/episodes/episode_chat.h"
#include "rhea/finetune/grpo/reward_program.h"

#include <functional>
#include <map>
#include <memory>

namespace rhea {

struct Reward;
struct TableSpec;

struct Environment {
  std::shared_ptr<RewardProgram> program;
  EpisodeChat chat;
  std::int64_t max_turns = 1;
  double turn_timeout_seconds = 0;
  std::int64_t context = 0;                          // as in RewardSum
  std::shared_ptr<const TableSpec> lines = nullptr;  // the table, if the responses are its lines
};

// Returns null unless the reward is that of build_reward(), with grpo.max_turns above 1.
std::unique_ptr<Environment> find_environment(const Reward& reward, const DatasetConfig& dataset, const Tokenizer& tokenizer,
                                              std::span<const std::int32_t> end_tokens);

// The places in their group that a call fills.
struct GroupMembers {
  std::int64_t first = 0;
  std::int64_t end = 1;
};

using ResponseTokens = std::vector<std::int32_t>;  // with the end token, unless the response was cut off
// Returns the response that takes the place of the model's. Turns count from 0.
using EpisodeScript = std::function<ResponseTokens(std::int64_t group, std::int64_t turn)>;

struct EpisodeOverrides {
  std::vector<std::int64_t> max_new_tokens = {};  // by group; empty: that of the options
  EpisodeScript script = {};                      // empty: the model responds
};

class EpisodePlayer {
 public:
  // All must outlive the player, and the weights must not change meanwhile. `environment` may be null.
  EpisodePlayer(Model& model, const Tokenizer& tokenizer, const RolloutOptions& options, const Environment* environment,
                EpisodeOverrides overrides = {});

  // Returns consecutive episodes of each prompt, without rewards. Their random numbers depend only on `seed`, the group, the
  // place in it and the turn. Throws Error if the program fails.
  std::vector<Rollout> play(std::span<const Rollout> prompts, GroupMembers members, std::uint64_t seed);

  // Returns the most tokens of a prompt with its episode.
  [[nodiscard]] std::int64_t context() const;

 private:
  struct Waiting {
    std::size_t index = 0;
    double since = 0;           // it was sent, or the program last answered an earlier request
    bool is_overtaken = false;  // by the answer to a later one, so it is not merely in a queue
  };

  [[nodiscard]] std::int64_t max_new_tokens(const Rollout& rollout) const;
  void generate(std::size_t index);
  void end_turn(std::size_t index, const Completion& completion);
  void ask(std::size_t index);
  void take_replies();
  [[nodiscard]] bool should_wait_for(std::size_t replies);
  void end_overdue_episodes();
  void begin_episode(std::size_t index, const ProgramReply& reply);
  void continue_episode(std::size_t index, const ProgramReply& reply);

  const Tokenizer* tokenizer_;
  RolloutOptions options_;
  const Environment* environment_;
  EpisodeOverrides overrides_;
  Engine engine_;
  bool has_warned_of_cache_ = false;

  // Of one call of play().
  std::vector<Rollout> batch_;
  GroupMembers members_;
  std::uint64_t seed_ = 0;
  std::vector<std::size_t> ended_turns_;
  std::map<std::int64_t, Waiting> waiting_;  // by request
  bool waits_for_replies_ = true;
  std::optional<double> stalled_since_;  // a request that may block the later ones has timed out
};

}  // namespace rhea
