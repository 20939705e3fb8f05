// Which documents a data loader reads, how they become rows, and this rank's share of the rows.
#pragma once

#include "rhea/data/token_files/token_corpus.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

class PromptTexts;

using Corpora = std::vector<std::shared_ptr<const TokenCorpus>>;

// Which documents: a document is held out when a hash of its number or prompt says so, independent of seed and ranks.
enum class Split { kAll, kTraining, kHeldOut };

// How documents become rows: one after the other and cut where a row ends, or whole, by first fit, best fit, one per row,
// or greedily in their order.
enum class Packing { kConcat, kFirstFit, kBestFit, kNone, kGreedy };

// What a packing of whole documents does with one of more than seq_len + 1 tokens: cut it into pieces that share one token,
// so that every target is served once; keep the first seq_len + 1 tokens; leave it out.
enum class Overlong { kSplit, kTruncate, kDrop };

struct DataLoaderOptions {
  std::int64_t local_batch_size = 8;  // rows of a microbatch
  std::int64_t microbatches = 1;      // of a step on one rank
  std::int64_t seq_len = 2048;
  std::int64_t rank = 0;  // in the batch dimension
  std::int64_t world = 1;
  std::uint64_t seed = 0;
  bool shuffle = true;      // documents and rows in another order each epoch; false: the order of the files
  std::int64_t epochs = 0;  // 0: without end
  int prefetch = 2;         // steps prepared ahead, at least 1
  bool document_mask = false;
  Packing packing = Packing::kConcat;
  Overlong overlong = Overlong::kSplit;     // another one needs a packing of whole documents
  std::int64_t packing_window = 1024;       // rows' worth of documents that are packed at once
  std::int64_t filled_tokens = 0;           // of a packed row, unless it holds one longer document; 0: seq_len
  std::optional<std::int32_t> bos_id = {};  // put before each document; none: nothing
  std::optional<std::int32_t> eos_id = {};  // put after each document; none: nothing
  Split split = Split::kAll;
  double held_out_share = 0;                             // of the documents, for the splits other than kAll
  std::vector<double> weights = {};                      // of the corpora, above 0, in any unit; none: one corpus after the other
  bool share_prefixes = false;                           // passed on to each Batch
  bool pairs = false;                                    // documents 2i and 2i + 1 share a split and a row: preference_pairs.h
  std::set<std::uint64_t> excluded = {};                 // document_hash() of those to leave out, except in kTraining
  bool splits_by_prompt = false;                         // documents with the same prompt share a split: prompts.h
  std::shared_ptr<const PromptTexts> prompt_texts = {};  // compares those prompts; null: their tokens do
};

// Throws UsageError for options that are impossible, do not go together, or do not fit this number of corpora.
void check(const DataLoaderOptions& options, std::size_t num_corpora);

// For people: "split", "truncated", "dropped".
std::string_view fate_of_overlong(Overlong overlong);

// What the rows depend on, for the comparison of a saved position with this loader.
std::string describe_stream(const Corpora& corpora, const DataLoaderOptions& options);

// The part of it that is the same for each corpus: order, framing and packing.
std::string describe_order(const DataLoaderOptions& options);

}  // namespace rhea
