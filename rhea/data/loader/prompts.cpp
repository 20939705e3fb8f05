#include "rhea/data/loader/prompts.h"

#include "rhea/core/hash.h"

#include <algorithm>
#include <numeric>
#include <utility>

namespace rhea {
namespace {

bool is_instruction(std::int64_t items_with_it, std::int64_t items) {
  constexpr std::int64_t kFewItems = 8;
  constexpr std::int64_t kParts = 10;
  return 2 * items_with_it > items || (items_with_it > kFewItems && kParts * items_with_it > items);
}

}  // namespace

std::optional<std::uint64_t> prompt_hash(const TokenCorpus& corpus, std::int64_t document) {
  const TargetSpan targets = corpus.targets(document);
  const std::int64_t tokens = corpus.length(document);
  std::int64_t length = 0;
  while (length < tokens && !targets[length]) {
    ++length;
  }
  if (length == 0) {
    return std::nullopt;
  }
  const auto hash = [length](auto ids) {
    return xxh64({reinterpret_cast<const char*>(ids.data()), ids.first(length).size_bytes()});
  };
  return std::visit(hash, corpus.tokens(document).ids());
}

std::vector<std::int64_t> first_with_same_prompt(const TokenCorpus& corpus, std::int64_t item_size) {
  if (corpus.num_targets() == corpus.num_tokens()) {
    return {};
  }
  const std::int64_t items = corpus.num_documents() / item_size;
  std::vector<std::pair<std::uint64_t, std::int64_t>> by_prompt;
  for (std::int64_t item = 0; item < items; ++item) {
    if (const auto hash = prompt_hash(corpus, item * item_size)) {
      by_prompt.emplace_back(*hash, item);
    }
  }
  std::ranges::sort(by_prompt);
  std::vector<std::int64_t> first;
  for (auto group = by_prompt.begin(); group != by_prompt.end();) {
    const auto end = std::find_if(group, by_prompt.end(), [group](const auto& entry) { return entry.first != group->first; });
    if (end - group > 1 && !is_instruction(end - group, items)) {
      if (first.empty()) {
        first.resize(items);
        std::iota(first.begin(), first.end(), 0);
      }
      std::for_each(group, end, [&](const auto& entry) { first[entry.second] = group->second; });
    }
    group = end;
  }
  return first;
}

}  // namespace rhea
