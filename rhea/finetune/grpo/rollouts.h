// Samples completions from the model that is being trained.
#pragma once

#include "rhea/chat/jinja/value.h"
#include "rhea/inference/engine.h"
#include "rhea/train/microbatch.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace rhea {

class Tokenizer;
struct ResponseFormat;

// A reward that is null. It takes no part in its group's mean, and its advantage is 0.
inline constexpr double kNoReward = std::numeric_limits<double>::quiet_NaN();

// Adds as if a null were absent.
inline double add_reward(double sum, double reward) {
  if (std::isnan(reward)) {
    return sum;
  }
  return std::isnan(sum) ? reward : sum + reward;
}

using NamedRewards = std::vector<std::pair<std::string, double>>;

struct EpisodeScore {
  double reward = kNoReward;
  NamedRewards parts = {};  // before their weights
};

struct Rollout {
  std::int64_t group = 0;  // the number of its prompt within the step, over all ranks
  std::vector<std::int32_t> prompt_tokens = {};
  std::string prompt = {};                // the last user message
  std::string reference = {};             // the dataset's answer; empty: it has none
  std::vector<std::int32_t> tokens = {};  // of the completion, with its EOS
  std::string completion = {};            // their text, without the EOS
  std::string response = {};              // the same without reasoning and surrounding white space
  bool is_truncated = false;
  double reward = 0;  // NaN: every reward was null
  double advantage = 0;
  ExampleRecord record = {};          // of the prompt, with the columns that dataset.columns keeps
  std::vector<bool> is_sampled = {};  // of each token; false for those of the replies
  std::vector<float> logprobs = {};   // of each token when it was sampled, before the temperature
  NamedRewards rewards = {};
  std::shared_ptr<const ResponseFormat> format = {};  // of the chat template; null: none
  jinja::Value tools = {};                            // by whose schemas its calls are read

  // The rest is set only with an environment.
  std::int64_t episode = 0;  // counts from 1 for as long as the program runs
  std::int64_t turns = 0;
  std::vector<jinja::Value> prompt_messages = {};
  std::vector<jinja::Value> messages = {};            // that follow them
  std::optional<EpisodeScore> score_of_program = {};  // with which it has ended the episode
  bool has_timed_out = false;
  bool is_masked = false;  // its reward was taken away, because the measured length limit has cut it off
};

inline std::int64_t sampled_tokens(const Rollout& rollout) {
  return std::ranges::count(rollout.is_sampled, true);
}

// Tells whether two completions of the group have different rewards.
inline bool has_signal(std::span<const Rollout> group) {
  const auto first = std::ranges::find_if(group, [](const Rollout& rollout) { return !std::isnan(rollout.reward); });
  const auto differs = [first](const Rollout& rollout) { return !std::isnan(rollout.reward) && rollout.reward != first->reward; };
  return std::any_of(first, group.end(), differs);
}

struct RolloutOptions {
  std::int64_t max_new_tokens = 256;
  double temperature = 1;
  std::vector<std::int32_t> end_tokens = {};
  EngineOptions engine = {};
  std::shared_ptr<const ResponseFormat> format = {};
  std::function<jinja::Value(const ExampleRecord&)> tools_of = {};  // empty: the calls of that format need none
};

// Sets `completion` and `response` from `tokens` and `is_truncated`. If a thought is never closed, `response` is that thought
// behind its opening mark, also where `prompt_tokens` opened it.
void decode_completion(Rollout& rollout, const Tokenizer& tokenizer, std::span<const std::int32_t> end_tokens);

// Returns one Rollout without a completion for each sequence that is not padding. A sequence holds one document, whose last
// targets are the reference. Groups are numbered from `first_group` by sequence.
std::vector<Rollout> read_prompts(const Microbatch& sequences, std::int64_t first_group, const Tokenizer& tokenizer,
                                  const RolloutOptions& options);

// Splits rollouts into their groups.
template <class T>
std::vector<std::span<T>> groups_of(std::span<T> rollouts) {
  std::vector<std::span<T>> groups;
  for (std::size_t first = 0, end = 1; end <= rollouts.size(); ++end) {
    if (end == rollouts.size() || rollouts[end].group != rollouts[first].group) {
      groups.push_back(rollouts.subspan(first, end - first));
      first = end;
    }
  }
  return groups;
}

}  // namespace rhea
