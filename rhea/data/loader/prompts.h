// Finds the examples of a corpus that have the same prompt: the tokens before the first target.
#pragma once

#include "rhea/data/loader/data_loader_options.h"
#include "rhea/tokenizers/tokenizer.h"

#include <cstdint>
#include <optional>
#include <vector>

namespace rhea {

// Identifies prompts by their text, without white space and the case of ASCII letters.
class PromptTexts {
 public:
  // With `lacks_mask`, the documents are chats whose tokens are all targets, and the last text between special tokens counts as
  // the response. With `splits_by_hash`, a loader's split goes by split_hashes_of() instead of the documents' numbers.
  PromptTexts(const Tokenizer& tokenizer, bool lacks_mask, bool splits_by_hash = false);

  // For validation.split_by=row_hash. Of each list of PromptHashes::prompt, at least one is trained on.
  void split_by_row(std::vector<std::vector<std::uint64_t>> rare_labels);
  [[nodiscard]] const std::vector<std::vector<std::uint64_t>>& rare_labels() const { return rare_labels_; }

  [[nodiscard]] bool lacks_mask() const { return lacks_mask_; }
  [[nodiscard]] bool splits_by_hash() const { return splits_by_hash_; }
  [[nodiscard]] bool splits_by_row() const { return splits_by_row_; }
  // Hashes the first `bytes` of a document's text.
  [[nodiscard]] std::uint64_t hash_of_text(const TokenCorpus& corpus, std::int64_t document, std::size_t bytes) const;
  // Returns nothing for a text, which has no prompt.
  [[nodiscard]] std::optional<std::uint64_t> hash(const TokenCorpus& corpus, std::int64_t document) const;
  // Does the same for all that is not a target: the later turns of the user too.
  [[nodiscard]] std::optional<std::uint64_t> hash_of_turns(const TokenCorpus& corpus, std::int64_t document) const;

 private:
  [[nodiscard]] std::optional<std::uint64_t> hash_of_ids(std::span<const std::int64_t> ids) const;
  [[nodiscard]] std::int64_t tokens_before_last_text(std::span<const std::int64_t> ids) const;

  std::vector<std::string> visible_;  // of each token; empty for a special one
  std::vector<bool> is_special_;
  bool lacks_mask_;
  bool splits_by_hash_;
  bool splits_by_row_ = false;
  std::vector<std::vector<std::uint64_t>> rare_labels_;
};

// Returns, for each item (a document or a pair), the first item with the same prompt; empty if no prompt is repeated.
//
// A prompt that much of the dataset has, such as "Write a poem", is an instruction rather than a question. Holding it out as a
// whole would remove a task from training, so its items are grouped by their later turns, as after a greeting, or stand alone.
std::vector<std::int64_t> first_with_same_prompt(const TokenCorpus& corpus, const DataLoaderOptions& options);

inline bool splits_by_hash(const DataLoaderOptions& options) {
  return options.split != Split::kAll && options.prompt_texts != nullptr && options.prompt_texts->splits_by_hash();
}

// Returns, for each item, a hash of its prompt that does not depend on its place; empty unless the options split by it. The items
// of an instruction are told apart by their later turns, then by their responses.
std::vector<std::uint64_t> split_hashes_of(const TokenCorpus& corpus, const DataLoaderOptions& options);

// Identifies those hashes in any order.
std::uint64_t hash_of_split(const TokenCorpus& corpus, const DataLoaderOptions& options);

}  // namespace rhea
