#include "rhea/eval/scores/echo.h"

#include "rhea/eval/tasks/answers.h"

#include <algorithm>

namespace rhea {
namespace {

using EchoedTexts = std::vector<std::string_view>;

// Cuts only at white space.
EchoedTexts without_shared_frame(EchoedTexts texts) {
  constexpr const char* kSpace = " \n";
  std::string_view prefix = texts.front();
  std::string_view suffix = texts.front();
  for (const std::string_view text : texts) {
    prefix = prefix.substr(0, std::ranges::mismatch(prefix, text).in1 - prefix.begin());
    suffix.remove_prefix(suffix.rend() - std::mismatch(suffix.rbegin(), suffix.rend(), text.rbegin(), text.rend()).first);
  }
  suffix.remove_prefix(std::min(suffix.find_first_of(kSpace), suffix.size()));
  for (std::string_view& text : texts) {
    text.remove_prefix(prefix.find_last_of(kSpace) + 1);
    text.remove_suffix(std::min(suffix.size(), text.size()));
  }
  return texts;
}

EchoedTexts take_first_lines(EchoedTexts& texts) {
  EchoedTexts lines;
  for (std::string_view& text : texts) {
    lines.push_back(text.substr(0, text.find('\n')));
    text.remove_prefix(std::min(lines.back().size() + 1, text.size()));
  }
  return lines;
}

// An instruction may be worded in several ways.
EchoedTexts after_first_colons(EchoedTexts texts) {
  for (std::string_view& text : texts) {
    text.remove_prefix(text.find(':') + 1);
    text.remove_prefix(std::min(text.find_first_not_of(" \n"), text.size()));
  }
  return texts;
}

}  // namespace

std::vector<std::string> echoed_inputs(std::span<const Outcome> outcomes) {
  constexpr std::size_t kMostParts = 18;
  constexpr std::size_t kSampled = 50;
  EchoedTexts rest;
  for (const Outcome& outcome : outcomes) {
    rest.emplace_back(outcome.question);
  }
  std::vector<EchoedTexts> parts = {rest, without_shared_frame(rest), after_first_colons(rest)};
  while (!rest.front().empty() && parts.size() < kMostParts) {
    parts.push_back(without_shared_frame(take_first_lines(rest)));
  }
  std::vector<double> overlaps(parts.size());
  for (std::size_t part = 0; part < parts.size(); ++part) {
    for (std::size_t i = 0; i < std::min(outcomes.size(), kSampled); ++i) {
      overlaps[part] += token_f1(parts[part][i], outcomes[i].reference);
    }
  }
  const EchoedTexts& best = parts[std::ranges::max_element(overlaps) - overlaps.begin()];
  return {best.begin(), best.end()};
}

}  // namespace rhea
