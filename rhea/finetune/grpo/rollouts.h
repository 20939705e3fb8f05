// Samples completions from the model that is being trained.
#pragma once

#include "rhea/inference/engine.h"
#include "rhea/train/microbatch.h"

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace rhea {

class Tokenizer;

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
  ExampleRecord record = {};  // of the prompt, with the columns that dataset.columns keeps
};

struct RolloutOptions {
  std::int64_t group_size = 8;
  std::int64_t max_new_tokens = 256;
  double temperature = 1;
  std::vector<std::int32_t> end_tokens = {};
  EngineOptions engine = {};
};

// Sets `completion` and `response` from `tokens` and `is_truncated`. If a thought is never closed, `response` is that thought
// behind its opening mark, also where `prompt_tokens` opened it.
void decode_completion(Rollout& rollout, const Tokenizer& tokenizer, std::span<const std::int32_t> end_tokens);

// Returns one Rollout without a completion for each sequence that is not padding. A sequence holds one document, whose last
// targets are the reference. Groups are numbered from `first_group` by sequence.
std::vector<Rollout> read_prompts(const Microbatch& sequences, std::int64_t first_group, const Tokenizer& tokenizer,
                                  std::span<const std::int32_t> end_tokens);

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
