#include "rhea/chat/targets.h"

#include <algorithm>
#include <span>

namespace rhea {
namespace {

// A token that stands for no byte of its own (a space that the tokenizer put there) belongs to what follows it.
std::size_t end_of(const LocatedToken& token) {
  return std::max(token.span.end, token.span.begin + 1);
}

bool is_cut(const LocatedToken& token, TextSpan target) {
  const auto is_inside = [&](std::size_t border) { return border > token.span.begin && border < token.span.end; };
  return is_inside(target.begin) || is_inside(target.end);
}

// Marks the tokens that overlap the target; false if one of them may lie on either side of its border.
bool mark(std::span<const LocatedToken> tokens, TextSpan target, std::span<std::uint8_t> marks) {
  const auto first = std::partition_point(tokens.begin(), tokens.end(),
                                          [&](const LocatedToken& token) { return end_of(token) <= target.begin; });
  for (auto token = first; token != tokens.end() && token->span.begin < target.end; ++token) {
    if (!token->exact && is_cut(*token, target)) {
      return false;
    }
    marks[static_cast<std::size_t>(token - tokens.begin())] = 1;
  }
  return true;
}

}  // namespace

std::string_view name_of(TrainOn train_on) {
  return train_on == TrainOn::kAssistant ? "assistant" : train_on == TrainOn::kLast ? "last" : "all";
}

MaskResult encode_sample(const Tokenizer& tokenizer, const Sample& sample, std::vector<std::int32_t>& ids,
                         std::vector<std::uint8_t>& targets) {
  const std::vector<LocatedToken> tokens = tokenizer.encode_located(sample.text);
  std::vector<std::uint8_t> marks(tokens.size(), sample.targets ? 0 : 1);
  for (const TextSpan target : sample.targets.value_or(std::vector<TextSpan>())) {
    if (!mark(tokens, target, marks)) {
      return MaskResult::kUnclear;
    }
  }
  if (std::none_of(marks.begin(), marks.end(), [](std::uint8_t mark) { return mark != 0; })) {
    return MaskResult::kNoTarget;
  }
  std::ranges::transform(tokens, std::back_inserter(ids), &LocatedToken::id);
  targets.insert(targets.end(), marks.begin(), marks.end());
  return MaskResult::kExact;
}

}  // namespace rhea
