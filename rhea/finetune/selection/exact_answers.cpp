#include "rhea/finetune/selection/exact_answers.h"

#include "rhea/eval/scores/structured_scores.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/metrics/intervals.h"
#include "rhea/tokenizers/text_stream.h"

#include <algorithm>
#include <set>

namespace rhea {
namespace {

std::set<std::string> words_beyond_prompt(const Example& example, const Tokenizer& tokenizer) {
  const std::vector<std::string> all = words_of(example.reference);
  std::set<std::string> words(all.begin(), all.end());
  const std::string prompt = tokenizer.decode(example.prompt);
  for (const std::string& word : words_of(prompt)) {
    words.erase(word);
  }
  // In scripts without spaces the letters recur in any prose, so a whole run of them must be known.
  static const Regex unspaced(R"(([\p{Thai}\p{Lao}\p{Tibetan}\p{Myanmar}\p{Khmer}\p{Han}\p{Hiragana}\p{Katakana}]+))");
  for (const std::string& run : unspaced.capture_all(to_valid_text(example.reference))) {
    if (prompt.find(run) == std::string::npos) {
      words.insert(run);
    }
  }
  std::erase_if(words, [](const std::string& word) { return word.find_first_not_of("0123456789") == std::string::npos; });
  return words;
}

}  // namespace

bool has_exact_references(const Task& task, const Tokenizer& tokenizer) {
  constexpr std::int64_t kSampled = 200;
  constexpr double kLeastShare = 0.8;
  if (!has_responses(task) || task.size == 0) {
    return false;
  }
  std::vector<std::string> references;
  std::map<std::vector<std::int32_t>, std::set<std::string>> words_by_prompt;  // a repeated example counts once
  for (const std::int64_t i : sample_indices(task.size, kSampled)) {
    const Example example = task.example(i, kUnlimitedContext);
    references.push_back(example.reference);
    words_by_prompt[example.prompt].merge(words_beyond_prompt(example, tokenizer));
  }
  const AnswerStructure structure = answer_structure(task, references);
  if (structure == AnswerStructure::kJson || structure == AnswerStructure::kToolCalls) {
    return true;
  }
  std::map<std::string, int> uses;
  for (const auto& [prompt, words] : words_by_prompt) {
    for (const std::string& word : words) {
      ++uses[word];
    }
  }
  const auto has_no_new_word = [&uses](const auto& entry) {
    return std::ranges::all_of(entry.second, [&uses](const std::string& word) { return uses.at(word) > 1; });
  };
  const auto determined = static_cast<double>(std::ranges::count_if(words_by_prompt, has_no_new_word));
  return determined >= kLeastShare * static_cast<double>(words_by_prompt.size());
}

bool reproduces_references(std::span<const Outcome> held_out) {
  constexpr double kLeastShare = 0.2;
  std::set<std::string_view> references;
  std::set<std::string_view> reproduced;  // a stock reply among prose counts once
  for (const Outcome& outcome : held_out) {
    references.insert(outcome.reference);
    const bool is_choice = !outcome.choice_logprobs.empty();  // whose `correct` is not about a response
    if (is_choice ? outcome.answer == outcome.reference : outcome.correct) {
      reproduced.insert(outcome.reference);
    }
  }
  return reproduced.size() > 1 &&
         wilson_interval(static_cast<double>(reproduced.size()), static_cast<double>(references.size())).low > kLeastShare;
}

}  // namespace rhea
