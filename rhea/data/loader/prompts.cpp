#include "rhea/data/loader/prompts.h"

#include "rhea/core/hash.h"
#include "rhea/core/lower_case.h"

#include <algorithm>
#include <cctype>
#include <numeric>
#include <utility>

namespace rhea {
namespace {

bool is_instruction(std::int64_t items_with_it, std::int64_t items) {
  constexpr std::int64_t kFewItems = 8;
  constexpr std::int64_t kParts = 10;
  return 2 * items_with_it > items || (items_with_it > kFewItems && kParts * items_with_it > items);
}

std::int64_t tokens_before_targets(const TokenCorpus& corpus, std::int64_t document) {
  const TargetSpan targets = corpus.targets(document);
  const std::int64_t tokens = corpus.length(document);
  std::int64_t length = 0;
  while (length < tokens && !targets[length]) {
    ++length;
  }
  return length;
}

std::optional<std::uint64_t> prompt_hash(const TokenCorpus& corpus, std::int64_t document) {
  const std::int64_t length = tokens_before_targets(corpus, document);
  if (length == 0) {
    return std::nullopt;
  }
  const auto hash = [length](auto ids) {
    return xxh64({reinterpret_cast<const char*>(ids.data()), ids.first(length).size_bytes()});
  };
  return std::visit(hash, corpus.tokens(document).ids());
}

using ItemsByHash = std::vector<std::pair<std::uint64_t, std::int64_t>>;

// Enters the groups of equal hashes into `first`, and returns the items whose hash is that of an instruction.
ItemsByHash group_items(ItemsByHash by_hash, std::int64_t items, std::vector<std::int64_t>& first) {
  std::ranges::sort(by_hash);
  ItemsByHash instructed;
  for (auto group = by_hash.begin(); group != by_hash.end();) {
    const auto end = std::find_if(group, by_hash.end(), [group](const auto& entry) { return entry.first != group->first; });
    if (is_instruction(end - group, items)) {
      instructed.insert(instructed.end(), group, end);
    } else if (end - group > 1) {
      if (first.empty()) {
        first.resize(items);
        std::iota(first.begin(), first.end(), 0);
      }
      std::for_each(group, end, [&](const auto& entry) { first[entry.second] = group->second; });
    }
    group = end;
  }
  return instructed;
}

}  // namespace

PromptTexts::PromptTexts(const Tokenizer& tokenizer, bool lacks_mask) : lacks_mask_(lacks_mask) {
  for (std::int32_t id = 0; id < tokenizer.vocab_size(); ++id) {
    std::string& text = visible_.emplace_back(tokenizer.decode(std::span(&id, 1), /*skip_special_tokens=*/true));
    std::erase_if(text, [](unsigned char c) { return std::isspace(c) != 0; });
    text = lower_case(text);
    is_special_.push_back(tokenizer.is_special(id));
  }
}

std::int64_t PromptTexts::tokens_before_last_text(std::span<const std::int64_t> ids) const {
  std::int64_t length = std::ssize(ids);
  while (length > 0 && visible_.at(ids[length - 1]).empty()) {
    --length;
  }
  while (length > 0 && !is_special_.at(ids[length - 1])) {
    --length;
  }
  return length;
}

std::optional<std::uint64_t> PromptTexts::hash(const TokenCorpus& corpus, std::int64_t document) const {
  std::vector<std::int64_t> ids(lacks_mask_ ? corpus.length(document) : tokens_before_targets(corpus, document));
  corpus.tokens(document).copy(0, ids);
  if (lacks_mask_) {
    ids.resize(tokens_before_last_text(ids));
  }
  return hash_of_ids(ids);
}

std::optional<std::uint64_t> PromptTexts::hash_of_turns(const TokenCorpus& corpus, std::int64_t document) const {
  if (lacks_mask_) {
    return hash(corpus, document);
  }
  std::vector<std::int64_t> ids(corpus.length(document));
  corpus.tokens(document).copy(0, ids);
  const TargetSpan targets = corpus.targets(document);
  std::vector<std::int64_t> read;
  for (std::int64_t i = 0; i < std::ssize(ids); ++i) {
    if (!targets[i]) {
      read.push_back(ids[i]);
    }
  }
  return hash_of_ids(read);
}

std::optional<std::uint64_t> PromptTexts::hash_of_ids(std::span<const std::int64_t> ids) const {
  std::string text;
  for (const std::int64_t id : ids) {
    text += visible_.at(id);
  }
  return text.empty() ? std::nullopt : std::optional(xxh64(text));
}

std::vector<std::int64_t> first_with_same_prompt(const TokenCorpus& corpus, const DataLoaderOptions& options) {
  const PromptTexts* texts = options.prompt_texts.get();
  if (corpus.num_targets() == corpus.num_tokens() && (texts == nullptr || !texts->lacks_mask())) {
    return {};
  }
  const std::int64_t item_size = options.pairs ? 2 : 1;
  const std::int64_t items = corpus.num_documents() / item_size;
  ItemsByHash by_prompt;
  for (std::int64_t item = 0; item < items; ++item) {
    if (const auto hash = texts != nullptr ? texts->hash(corpus, item * item_size) : prompt_hash(corpus, item * item_size)) {
      by_prompt.emplace_back(*hash, item);
    }
  }
  std::vector<std::int64_t> first;
  ItemsByHash instructed = group_items(std::move(by_prompt), items, first);
  if (texts != nullptr) {
    for (auto& [hash, item] : instructed) {
      hash = texts->hash_of_turns(corpus, item * item_size).value_or(hash);
    }
    group_items(std::move(instructed), items, first);
  }
  return first;
}

}  // namespace rhea
