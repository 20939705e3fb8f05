#include "rhea/finetune/replay/prompt_vote.h"

#include "rhea/core/failure.h"
#include "rhea/core/hash.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/finetune/replay/chat_rows.h"
#include "rhea/finetune/replay/general_chats.h"
#include "rhea/finetune/replay/question_prompts.h"
#include "rhea/models/model.h"
#include "rhea/train/objectives/label_states.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>

namespace rhea {
namespace {

// By their hashes, so that the first are a random sample, whatever the order of the data.
using HashedPrompts = std::map<std::uint64_t, std::string>;

std::vector<std::string> first_prompts(const HashedPrompts& prompts, std::int64_t most) {
  std::vector<std::string> sample;
  std::ranges::copy(prompts | std::views::values | std::views::take(most), std::back_inserter(sample));
  return sample;
}

// Leaves out the examples that have no response.
std::vector<Example> first_exchanges(const Task& training) {
  std::vector<Example> exchanges;
  for (std::int64_t i = 0; has_responses(training) && i < training.size; ++i) {
    failure_of([&] {
      const Example example = training.example(i, kUnlimitedContext);
      if (exchanges.empty() || exchanges.back().document_hash != example.document_hash) {
        exchanges.push_back(
            {.question = example.question, .reference = example.reference, .document_hash = example.document_hash});
      }
    });
  }
  return exchanges;
}

std::pair<int, std::size_t> repeats_and_size(const PromptGroup& group) {
  return {std::ranges::max(group.responses | std::views::values), group.size};
}

// Returns the tokens up to the end of the user's, and where those begin. The general prompts are short, so the beginning of a
// long one tells as much as all of it.
std::pair<std::vector<std::int32_t>, std::int64_t> tokens_through_message(const QuestionPrompts& chat,
                                                                          const std::string& prompt) {
  constexpr std::int64_t kMostTokens = 48;
  const std::vector<std::int32_t> frame = chat.encode("§");
  std::vector<std::int32_t> tokens = chat.encode(prompt);
  const std::int64_t begin = std::ranges::mismatch(tokens, frame).in1 - tokens.begin();
  const std::int64_t end = tokens.rend() - std::mismatch(tokens.rbegin(), tokens.rend(), frame.rbegin(), frame.rend()).first;
  tokens.resize(std::clamp(end, begin, begin + kMostTokens));
  return {tokens, begin};
}

}  // namespace

SampledPrompts sample_prompts(const Task& training) {
  constexpr std::size_t kFewestOfGroup = 5;
  constexpr std::size_t kMostGroups = 16;
  HashedPrompts all;
  std::map<std::string, std::pair<PromptGroup, HashedPrompts>> by_opening;
  for (const Example& example : first_exchanges(training)) {
    const std::vector<std::string> words = words_of(example.reference);
    auto& [group, prompts] = by_opening[fmt::to_string(fmt::join(words | std::views::take(2), " "))];
    ++group.responses[words];
    prompts.emplace(xxh64(example.question), example.question);
    all.emplace(xxh64(example.question), example.question);
  }
  SampledPrompts sampled{.prompts = first_prompts(all, 40)};
  for (auto& [opening, entry] : by_opening) {
    if (auto& [group, prompts] = entry; prompts.size() >= kFewestOfGroup) {
      sampled.groups.push_back({opening, prompts.size(), first_prompts(prompts, 10), std::move(group.responses)});
    }
  }
  std::ranges::stable_sort(sampled.groups, std::greater<>(), repeats_and_size);
  sampled.groups.resize(std::min(sampled.groups.size(), kMostGroups));
  return sampled;
}

void PromptVote::encode(const std::set<std::string>& prompts, const std::function<void(double)>& on_progress) {
  std::vector<Batch> rows;
  std::vector<at::Tensor*> results;
  for (const std::string& prompt : prompts) {
    const auto [place, is_new] = directions_.try_emplace(prompt);
    if (!is_new) {
      continue;
    }
    auto [tokens, begin] = tokens_through_message(*chat_, prompt);
    tokens.push_back(0);  // any label marks a position
    if (append_chat(rows, tokens, begin + 1, base_->shape().max_seq_len, /*begins_row=*/true)) {
      results.push_back(&place->second);
    }
  }
  const std::vector<at::Tensor> states = states_at_labels(*base_, rows, on_progress);
  for (std::size_t i = 0; i < states.size(); ++i) {
    const at::Tensor mean = states[i].cpu().to(at::kDouble).mean(0);
    *results[i] = mean.div(mean.norm());
  }
}

double PromptVote::nearest(const std::string& prompt, const std::set<std::string>& others) const {
  double highest = -1;
  for (const std::string& other : others) {
    if (directions_.at(prompt).defined() && directions_.at(other).defined()) {
      highest = std::max(highest, directions_.at(prompt).dot(directions_.at(other)).item<double>());
    }
  }
  return highest;
}

bool PromptVote::are_general(std::span<const std::string> prompts, const std::function<void(double)>& on_progress) {
  std::set<std::string> general;
  for (const GeneralChat& chat : general_chats()) {
    general.emplace(chat.prompt);
  }
  std::set<std::string> own(data_->prompts.begin(), data_->prompts.end());
  own.insert(prompts.begin(), prompts.end());
  std::set<std::string> all = own;
  all.insert(general.begin(), general.end());
  encode(all, on_progress);
  const auto is_general = [&](const std::string& prompt) {
    std::set<std::string> others = own;
    others.erase(prompt);
    return nearest(prompt, general) > nearest(prompt, others);
  };
  return 2 * std::ranges::count_if(prompts, is_general) > std::ssize(prompts);
}

}  // namespace rhea
