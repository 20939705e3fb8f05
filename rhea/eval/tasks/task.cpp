#include "rhea/eval/tasks/task.h"

#include "rhea/core/error.h"
#include "rhea/core/random.h"
#include "rhea/data/loader/shuffle.h"
#include "rhea/eval/matching/reference.h"
#include "rhea/eval/scores/structured_scores.h"
#include "rhea/tokenizers/text/unicode.h"

#include <algorithm>

namespace rhea {
namespace {

// lm-eval's count: runs of white space, plus one.
std::int64_t count_words(std::string_view text) {
  std::int64_t words = 1;
  bool in_space = false;
  for_each_character(text, [&](const Character& character) {
    const bool is_space = is_white_space(character.code);
    words += is_space && !in_space ? 1 : 0;
    in_space = is_space;
  });
  return words;
}

}  // namespace

std::string_view name_of(TaskKind kind) {
  switch (kind) {
    case TaskKind::kText: return "text";
    case TaskKind::kGeneration: return "generation";
    case TaskKind::kLabels: return "labels";
    case TaskKind::kMultipleChoice: return "multiple_choice";
    case TaskKind::kCompletion: return "completion";
    case TaskKind::kPreference: return "preference";
  }
  return "";
}

std::vector<std::int64_t> sample_indices(std::int64_t size, std::int64_t most) {
  const bool is_all = most == 0 || most >= size;
  const Permutation order = is_all ? Permutation() : Permutation(stream_key(0, "evaluation sample"), size);
  std::vector<std::int64_t> indices(is_all ? size : most);
  for (std::int64_t i = 0; i < std::ssize(indices); ++i) {
    indices[i] = order(i);
  }
  std::ranges::sort(indices);
  return indices;
}

Example text_example(std::string_view text, std::vector<std::int32_t> tokens, const Tokenizer& tokenizer, std::int64_t context) {
  if (const auto prefix = tokenizer.bos_id() ? tokenizer.bos_id() : tokenizer.eos_id()) {
    tokens.insert(tokens.begin(), *prefix);
  }
  return framed_text_example(text, tokens, context);
}

Example framed_text_example(std::string_view text, const std::vector<std::int32_t>& tokens, std::int64_t context) {
  constexpr std::size_t kShownBytes = 300;
  Example example{.question = std::string(text.substr(0, kShownBytes)), .bytes = std::ssize(text), .words = count_words(text)};
  for (std::int64_t first = 1; first < std::ssize(tokens); first += context) {
    const std::int64_t end = std::min<std::int64_t>(first + context, std::ssize(tokens));
    const std::int64_t begin = std::max<std::int64_t>(0, end - context - 1);
    example.scored.push_back({.tokens = {tokens.begin() + begin, tokens.begin() + end}, .score_from = first - begin});
  }
  return example;
}

std::map<std::string, std::int64_t> find_labels(const ScoringConfig& config, std::int64_t size,
                                                const std::function<std::string(std::int64_t)>& reference) {
  constexpr std::size_t kMostCharacters = 64, kMostLabels = 2000;
  const bool decides = config.kind == "auto" && !config.constrain;
  if (config.kind == "generation") {
    return {};
  }
  std::map<std::string, std::int64_t> labels;
  std::int64_t long_ones = 0;
  for (std::int64_t i = 0; i < size; ++i) {
    const std::string label = reference(i);
    const bool is_new = labels.try_emplace(label, i).second;
    long_ones += count_characters(comparable_text(label)) > kMostCharacters || label.find('\n') != std::string::npos ? 1 : 0;
    if (decides && (10 * long_ones > size || labels.size() > kMostLabels || (is_new && calls_a_tool(label)))) {
      return {};
    }
  }
  if (decides && (labels.size() < 2 || 2 * std::ssize(labels) > size)) {
    return {};
  }
  return labels;
}

void check_generation_settings(const Task& task, const ScoringConfig& config) {
  if (config.constrain && task.kind != TaskKind::kLabels) {
    fail_usage("eval.constrain needs responses that are labels, but this task is of kind {}", name_of(task.kind));
  }
  const TaskConfig& match = task.matching;
  const bool matches =
      !(match.extract + match.extract_last).empty() || !match.stop.empty() || !match.ignore.empty() || match.ignore_case;
  const bool limits_nothing = config.max_new_tokens > 0 && task.kind != TaskKind::kPreference;
  if (!has_responses(task) && (matches || limits_nothing || config.kind == "generation" || config.kind == "labels")) {
    fail_usage(
        "this task is of kind {}, which matches no answers: leave out eval.kind, eval.max_new_tokens and task.stop, extract, "
        "extract_last, ignore and ignore_case",
        name_of(task.kind));
  }
}

}  // namespace rhea
