#include "rhea/data/loader/prompts.h"

#include "rhea/core/hash.h"
#include "rhea/core/pictures/picture.h"
#include "rhea/data/loader/record_groups.h"
#include "rhea/data/loader/shared_exchanges.h"
#include "rhea/data/pictures/picture_datasets.h"
#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/data/token_files/token_corpus.h"

#include <algorithm>
#include <bit>
#include <numeric>
#include <ranges>
#include <unordered_map>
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

std::unordered_map<std::uint64_t, std::int64_t> count_hashes(const std::vector<std::uint64_t>& hashes) {
  std::unordered_map<std::uint64_t, std::int64_t> counts;
  for (const std::uint64_t hash : hashes) {
    ++counts[hash];
  }
  return counts;
}

// A system prompt that nearly all items have is a setting, so editing it must not change the split.
std::vector<std::uint64_t> distinctive_system_hashes(const TokenCorpus& corpus, std::int64_t item_size) {
  std::vector<std::uint64_t> hashes;
  for (std::int64_t document = 0; document + item_size <= corpus.num_documents(); document += item_size) {
    hashes.push_back(corpus.prompt_hashes(document).system);
  }
  auto counts = count_hashes(hashes);
  const std::int64_t chats = std::ssize(hashes) - counts[0];
  const auto is_usual = [&](std::uint64_t hash) { return hash == xxh64("") || 10 * counts[hash] > 9 * chats; };
  std::ranges::replace_if(hashes, is_usual, 0);
  return hashes;
}

// The prompt of a plain text is its beginning.
std::uint64_t hash_of_part(const TokenCorpus& corpus, std::int64_t document, std::uint64_t PromptHashes::* part,
                           const PromptTexts& texts) {
  constexpr std::size_t kBeginningBytes = 1024;
  if (const PromptHashes& hashes = corpus.prompt_hashes(document); hashes.example != 0) {
    return hashes.*part;
  }
  return texts.hash_of_text(corpus, document, part == &PromptHashes::prompt ? kBeginningBytes : std::string::npos);
}

// Different rows with one prompt stay together under its hash, which another such row does not change.
void replace_by_row_hashes(const TokenCorpus& corpus, std::vector<std::uint64_t>& hashes) {
  std::unordered_map<std::uint64_t, std::uint64_t> of_prompt;
  for (std::int64_t document = 0; document < corpus.num_documents(); ++document) {
    const PromptHashes& own = corpus.prompt_hashes(document);
    std::uint64_t& hash = of_prompt.try_emplace(own.prompt, own.row).first->second;
    if (own.row == 0 || hash != own.row) {
      hash = own.prompt;
    }
  }
  for (std::uint64_t& hash : hashes) {
    hash = of_prompt.contains(hash) ? of_prompt.at(hash) : hash;
  }
}

// Gives the items that are linked by pictures the smallest hash among those. A picture that most items show is part of the
// instruction. If the links join most items, each goes by its own smallest, so that some can be held out.
std::unordered_map<std::int64_t, std::uint64_t> picture_hashes_of(const TokenCorpus& corpus, std::int64_t item_size) {
  const std::int64_t items = is_picture_token(corpus.vocab_size()) ? corpus.num_documents() / item_size : 0;
  ItemsByHash shown;  // a picture, and an item
  std::unordered_map<std::uint64_t, std::int64_t> counts;
  for (std::int64_t item = 0; item < items; ++item) {
    for (const PictureInTokens& found : pictures_of_document(corpus, item * item_size)) {
      ++counts[shown.emplace_back(xxh64(found.tiled.picture.tag()), item).first];
    }
  }
  std::erase_if(shown, [&](const auto& entry) { return 2 * counts[entry.first] > items; });
  std::ranges::sort(shown);
  std::unordered_map<std::int64_t, std::uint64_t> smallest;
  RecordGroups groups(items);
  for (std::size_t i = 0; i < shown.size(); ++i) {
    const auto [hash, item] = shown[i];
    smallest.try_emplace(item, hash);
    if (i > 0 && shown[i - 1].first == hash) {
      groups.join(shown[i - 1].second, item);
    }
  }
  const auto hash_of = [&smallest](std::size_t item) -> std::uint64_t& { return smallest.at(static_cast<std::int64_t>(item)); };
  for (const std::vector<std::size_t>& members : groups.members_by_root()) {
    if (members.size() > 1 && 2 * std::ssize(members) <= items) {
      const std::uint64_t of_group = hash_of(std::ranges::min(members, {}, hash_of));
      for (const std::size_t item : members) {
        hash_of(item) = of_group;
      }
    }
  }
  return smallest;
}

void replace_by_conversation_hashes(const TokenCorpus& corpus, std::int64_t item_size, std::vector<std::uint64_t>& hashes) {
  const auto record_of = [&](std::int64_t item) { return corpus.prompt_hashes(item * item_size); };
  const auto items = std::views::iota(std::int64_t{0}, std::ssize(hashes));
  if (std::ranges::any_of(items, [&](std::int64_t item) { return record_of(item).exchanges.size() > 1; })) {
    std::vector<PromptHashes> records;
    std::ranges::transform(items, std::back_inserter(records), record_of);
    join_conversations(records, hashes);
  }
}

}  // namespace

PromptTexts::PromptTexts(const Tokenizer& tokenizer, bool lacks_mask, bool splits_by_hash)
    : lacks_mask_(lacks_mask), splits_by_hash_(splits_by_hash) {
  for (std::int32_t id = 0; id < tokenizer.vocab_size(); ++id) {
    visible_.push_back(squeezed_text(tokenizer.decode(std::span(&id, 1), /*skip_special_tokens=*/true)));
    is_special_.push_back(tokenizer.is_special(id));
  }
}

void PromptTexts::split_by_row(std::vector<std::vector<std::uint64_t>> rare_labels) {
  splits_by_row_ = true;
  rare_labels_ = std::move(rare_labels);
}

std::int64_t PromptTexts::tokens_before_last_text(std::span<const std::int64_t> ids) const {
  std::int64_t length = std::ssize(ids);
  while (length > 0 && !is_picture_token(ids[length - 1]) && visible_.at(ids[length - 1]).empty()) {
    --length;
  }
  while (length > 0 && !is_picture_token(ids[length - 1]) && !is_special_.at(ids[length - 1])) {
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

std::uint64_t PromptTexts::hash_of_text(const TokenCorpus& corpus, std::int64_t document, std::size_t bytes) const {
  std::string text;
  const auto append = [&](auto ids) {
    for (std::size_t i = 0; i < ids.size() && text.size() < bytes && ids[i] < visible_.size(); ++i) {
      text += visible_[ids[i]];
    }
  };
  std::visit(append, corpus.tokens(document).ids());
  return xxh64(std::string_view(text).substr(0, bytes));
}

std::optional<std::uint64_t> PromptTexts::hash_of_ids(std::span<const std::int64_t> ids) const {
  std::string text;
  for (const std::int64_t id : ids) {
    text += is_picture_token(id) ? std::to_string(id) : visible_.at(id);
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

std::vector<std::uint64_t> split_hashes_of(const TokenCorpus& corpus, const DataLoaderOptions& options) {
  if (!splits_by_hash(options)) {
    return {};
  }
  const std::int64_t item_size = options.pairs ? 2 : 1;
  const std::vector<std::uint64_t> systems = distinctive_system_hashes(corpus, item_size);
  std::vector<std::uint64_t> hashes(systems.size());
  std::vector<std::int64_t> instructed(systems.size());
  std::iota(instructed.begin(), instructed.end(), 0);
  for (const auto part : {&PromptHashes::prompt, &PromptHashes::turns, &PromptHashes::example}) {
    for (const std::int64_t item : instructed) {
      hashes[item] = hash_of_part(corpus, item * item_size, part, *options.prompt_texts) ^ std::rotl(systems[item], 1);
    }
    const auto counts = count_hashes(hashes);
    std::erase_if(instructed, [&](std::int64_t item) { return !is_instruction(counts.at(hashes[item]), std::ssize(hashes)); });
    if (instructed.empty()) {
      break;
    }
  }
  std::unordered_map<std::uint64_t, std::uint64_t> copies;  // what is left are duplicates
  for (const std::int64_t item : instructed) {
    hashes[item] += copies[hashes[item]]++;
  }
  if (options.prompt_texts->splits_by_row() && !options.pairs) {
    replace_by_row_hashes(corpus, hashes);
  }
  replace_by_conversation_hashes(corpus, item_size, hashes);
  for (const auto& [item, hash] : picture_hashes_of(corpus, item_size)) {
    hashes[item] = hash;
  }
  return hashes;
}

std::uint64_t hash_of_split(const TokenCorpus& corpus, const DataLoaderOptions& options) {
  const std::vector<std::uint64_t> hashes = split_hashes_of(corpus, options);
  return std::reduce(hashes.begin(), hashes.end());
}

}  // namespace rhea
