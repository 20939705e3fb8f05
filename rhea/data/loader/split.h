// Which documents of a corpus belong to training and which are held out for validation.
#pragma once

#include "rhea/data/loader/data_loader_options.h"
#include "rhea/data/token_files/token_corpus.h"

#include <cstdint>
#include <functional>
#include <memory>

namespace rhea {

class CorpusSplit {
 public:
  // At least one document is held out, if there are two. Throws UsageError if that leaves one split without a document.
  // Takes the split that a loader with these options reads.
  CorpusSplit(std::shared_ptr<const TokenCorpus> corpus, const DataLoaderOptions& options);

  // A hash of the document's prompt decides, or of its number, or of that of the first document with its prompt: the same for
  // every seed, number of ranks and machine.
  bool contains(std::int64_t document) const;

  // Returns `document`, or a later number if the split is known to have nothing before that one. At most the corpus's size.
  [[nodiscard]] std::int64_t skip_others(std::int64_t document) const;

  const TokenCorpus& corpus() const { return *corpus_; }
  std::int64_t num_documents() const { return num_documents_; }  // of this split
  std::int64_t num_tokens() const { return num_tokens_; }
  IndexCache index_cache() const;  // stands for the documents of this split

 private:
  void divide();
  [[nodiscard]] IndexCache index_cache_of(Split split) const;
  [[nodiscard]] bool is_held_out(std::int64_t item) const;
  [[nodiscard]] std::vector<std::int64_t> survey_held_out() const;
  void hold_out_one();
  void train_on_every_label(const std::vector<std::vector<std::uint64_t>>& labels);
  std::int64_t deciding_item(std::int64_t item) const { return deciding_.empty() ? item : deciding_[item]; }
  void exclude(const std::set<std::uint64_t>& hashes);

  std::shared_ptr<const TokenCorpus> corpus_;
  Split split_;
  double share_;
  std::uint64_t key_;
  std::int64_t item_size_;           // in documents
  std::int64_t only_held_out_ = -1;  // where the share is less than a document
  std::int64_t num_documents_, num_tokens_;
  std::set<std::int64_t> excluded_items_;
  std::vector<std::int64_t> few_items_;  // ascending: those of a held-out split, unless they are many
  std::vector<std::int64_t> deciding_;   // the number or hash that each item draws by; empty: its own number
};

// Sums a count, such as &TokenCorpus::num_tokens.
std::int64_t total_of(const Corpora& corpora, std::int64_t (TokenCorpus::*count)() const);

// Counts the documents of the split that a loader with these options reads, or its pairs.
std::int64_t count_split_examples(const Corpora& corpora, const DataLoaderOptions& options);

// Visits each document of that split, or the chosen one of each pair.
void visit_examples_of_split(const Corpora& corpora, const DataLoaderOptions& options,
                             const std::function<void(const TokenCorpus&, std::int64_t)>& visit);
// Returns the PromptHashes::example of each of those.
std::set<std::uint64_t> example_hashes(const Corpora& corpora, const DataLoaderOptions& options);

// Returns the held_out_share that holds out the options' fraction of the examples, but at most `most`. It does not leave
// their number to chance.
double capped_share(const Corpora& corpora, const DataLoaderOptions& options, std::int64_t most);

// Identifies a document by its tokens.
std::uint64_t document_hash(const TokenCorpus& corpus, std::int64_t document);

// The responses of a tokenized chat, which are its runs of targets. DataLoaderOptions::excluded may name one by its hash: a
// validation loader then scores only the responses after it.
struct TargetRun {
  std::int64_t begin = 0;
  std::int64_t end = 0;
  std::uint64_t hash = 0;
};

std::vector<TargetRun> target_runs(const TokenCorpus& corpus, std::int64_t document);

}  // namespace rhea
