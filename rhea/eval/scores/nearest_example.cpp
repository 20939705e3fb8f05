#include "rhea/eval/scores/nearest_example.h"

#include "rhea/eval/matching/reference.h"
#include "rhea/eval/scores/judge.h"
#include "rhea/eval/scores/structured_scores.h"

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

class QuestionIndex {
 public:
  explicit QuestionIndex(const Task& task) : squared_norms_(task.size) {
    for (std::int32_t i = 0; i < task.size; ++i) {
      for (const auto& [word, count] : word_counts(task.example(i, kUnlimitedContext).question)) {
        postings_[word].push_back({.example = i, .count = count});
      }
    }
    for (const auto& [word, postings] : postings_) {
      const double weight = squared_idf(postings.size());
      for (const auto& [example, count] : postings) {
        squared_norms_[example] += weight * count * count;
      }
    }
  }

  [[nodiscard]] std::int64_t nearest(std::string_view question) const {
    std::vector<double> similarities(squared_norms_.size());
    for (const auto& [word, count] : word_counts(question)) {
      if (const auto found = postings_.find(word); found != postings_.end()) {
        const double weight = count * squared_idf(found->second.size());
        for (const Posting& posting : found->second) {
          similarities[posting.example] += weight * posting.count;
        }
      }
    }
    for (std::size_t i = 0; i < similarities.size(); ++i) {
      similarities[i] /= std::sqrt(std::max(squared_norms_[i], 1.0));  // only a question without words has less
    }
    return std::ranges::max_element(similarities) - similarities.begin();
  }

 private:
  struct Posting {
    std::int32_t example = 0;
    std::int32_t count = 0;
  };

  static std::map<std::string, std::int32_t> word_counts(std::string_view text) {
    constexpr std::size_t kMostBytes = 4096;  // bounds the index
    std::map<std::string, std::int32_t> counts;
    for (const std::string& word : words_of(text.substr(text.size() - std::min(text.size(), kMostBytes)))) {
      ++counts[word];
    }
    return counts;
  }

  [[nodiscard]] double squared_idf(std::size_t examples) const {
    return std::pow(1 + std::log(static_cast<double>(squared_norms_.size() + 1) / static_cast<double>(examples + 1)), 2);
  }

  std::map<std::string, std::vector<Posting>> postings_;
  std::vector<double> squared_norms_;
};

}  // namespace

NearestExamples copy_nearest_examples(const Task& training, const Task& task) {
  if (!has_responses(training) || !has_responses(task) || training.size == 0) {
    return {};
  }
  const QuestionIndex index(training);
  const Judge judge(task);
  NearestExamples copies{.training_examples = training.size};
  for (std::int64_t i = 0; i < task.size; ++i) {
    const Example example = task.example(i, kUnlimitedContext);
    const std::string nearest = training.example(index.nearest(example.question), kUnlimitedContext).reference;
    copies.outcomes.push_back(
        {.reference = example.reference, .text = training.has_literal_references ? nearest : accepted_answers(nearest).front()});
    judge.judge_text(copies.outcomes.back());
  }
  add_structured_scores(task, copies.outcomes);
  return copies;
}

}  // namespace rhea
