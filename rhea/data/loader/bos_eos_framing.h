// The documents of one split of a corpus as the rows see them: in an epoch's order, with BOS before and EOS after each.
//
// A framed document is [BOS] + tokens + [EOS], as the options say. Positions in it count BOS and EOS.
#pragma once

#include "rhea/data/loader/batch.h"
#include "rhea/data/loader/shuffle.h"
#include "rhea/data/loader/split.h"

#include <cstdint>
#include <memory>
#include <span>

namespace rhea {

class FramedDocuments {
 public:
  // Throws UsageError if the split has no document, or no target.
  FramedDocuments(const std::shared_ptr<const TokenCorpus>& corpus, const DataLoaderOptions& options);

  const CorpusSplit& split() const { return split_; }
  std::int64_t num_places() const { return split_.corpus().num_documents(); }  // in an order, both splits counted
  Permutation order_of(std::int64_t epoch) const;
  std::int64_t length(std::int64_t number) const;  // framed
  std::int64_t padding_token() const { return options_.eos_id.value_or(0); }
  IndexCache index_cache() const;  // stands for the framed documents, in any order

  // Copies the framed tokens [first, first + out.size()). Throws Error for an id beyond the vocabulary.
  void copy(std::int64_t number, std::int64_t first, std::span<std::int64_t> out) const;
  // labels[i] is the framed token first + i. Those that are not targets become kIgnoredLabel; returns how many these are.
  // EOS is a target if the document's last token is one, BOS always: the caller knows whether something precedes it.
  std::int64_t ignore_non_targets(std::int64_t number, std::int64_t first, std::span<std::int64_t> labels) const;
  // Whether any of the framed tokens [first, first + count) is a target.
  bool has_target(std::int64_t number, std::int64_t first, std::int64_t count) const;
  // Returns the framed position at which the last run of targets begins.
  std::int64_t last_targets_begin(std::int64_t number) const;
  // Adds the document to the batch's examples, as the source of the labels [first, first + count).
  void add_example(std::int64_t number, Batch& batch, std::int64_t first, std::int64_t count) const;

 private:
  bool has_any_target() const;
  bool is_target(const TargetSpan& targets, std::int64_t number, std::int64_t framed) const;

  CorpusSplit split_;
  DataLoaderOptions options_;
  std::uint64_t key_;
  std::int64_t num_framing_;  // BOS, EOS, both or none
};

}  // namespace rhea
