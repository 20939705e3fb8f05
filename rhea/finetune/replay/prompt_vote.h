// Tells whether training data says how to answer general prompts, as refusals or a new tone do. Replay would contradict it.
//
// A prompt is the mean of the base's last hidden states over its tokens. Prompts are general if most of them are nearer to one of
// the general chats than to any other prompt of the data, by cosine. The samples are small, because in a larger one nearly every
// prompt would have a nearer neighbor of its own kind.
#pragma once

#include "rhea/eval/tasks/task.h"

#include <ATen/core/Tensor.h>

#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace rhea {

class Model;
class QuestionPrompts;

// The vote reads a sample of this size.
inline constexpr std::int64_t kMostVotingExamples = 5'000;

// Five or more prompts whose responses begin with the same two words.
struct PromptGroup {
  std::string opening;
  std::size_t size = 0;
  std::vector<std::string> prompts = {};                   // a sample
  std::map<std::vector<std::string>, int> responses = {};  // how often each occurs, by its words_of()
};

struct SampledPrompts {
  std::vector<std::string> prompts = {};
  std::vector<PromptGroup> groups = {};  // only some, and first those that repeat a response most often
};

// Takes the first exchange of each chat.
SampledPrompts sample_prompts(const Task& training);

class PromptVote {
 public:
  // All must outlive the vote.
  PromptVote(Model& base, const QuestionPrompts& chat, const SampledPrompts& data) : base_(&base), chat_(&chat), data_(&data) {}

  // Takes the prompts of the data's sample or of a group. `on_progress` gets the fraction of this call that is done.
  bool are_general(std::span<const std::string> prompts, const std::function<void(double)>& on_progress);

 private:
  void encode(const std::set<std::string>& prompts, const std::function<void(double)>& on_progress);
  // Returns the highest cosine with any of the others that was encoded.
  [[nodiscard]] double nearest(const std::string& prompt, const std::set<std::string>& others) const;

  Model* base_;
  const QuestionPrompts* chat_;
  const SampledPrompts* data_;
  std::map<std::string, at::Tensor> directions_;  // undefined: the prompt does not fit the model
};

}  // namespace rhea
