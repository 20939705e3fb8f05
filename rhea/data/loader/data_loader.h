// Rows of tokens for the training loop: documents in shuffled order, cut or packed into rows, of which this rank gets its
// microbatches. A thread prepares them ahead of time.
//
// Packing::kConcat. Each document becomes [BOS] + tokens + [EOS], as the options say, and all documents of an epoch, in its
// order, one long sequence s. Row g has tokens s[g L .. g L + L - 1] and labels s[g L + 1 .. g L + L], where L = seq_len:
// neighbours share one token, so every token of s but the first is a target exactly once. The rows of an epoch are shuffled too,
// so that a long document is spread over the epoch. The last row is filled up with padding (label -100). With document_mask the
// first token of a document is not a target, because the model sees nothing before it. Tokens that the corpus marks as only read
// have label -100 too, and EOS has it if the token before it has.
//
// The other packings (packed_rows.cpp) never cut a document that fits into a row: a document of n tokens has n - 1 targets and
// takes as many positions, and the rest of a row is padding. They need document_mask.
//
// A step takes the next global_batch_size = world * microbatches * local_batch_size rows, whatever the ranks:
// row b of microbatch m on rank r is row step * global_batch_size + (m * world + r) * local_batch_size + b.
// After the last epoch, the last step is filled up with padding rows: all ranks get the same number of batches, and no target is
// lost.
//
// Several corpora are a mixture: each row comes from one of them, by their weights (row_mixture.h), and each has its own
// order, epochs and place. With epochs > 0 it ends when it is the turn of a corpus whose epochs are over.
//
// One thread calls the members; next_step() rethrows errors of the thread that prepares the rows.
#pragma once

#include "rhea/data/loader/batch.h"
#include "rhea/data/loader/data_loader_options.h"
#include "rhea/data/loader/stages.h"

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

namespace rhea {

class FileStream;
class RowMixture;
class Tokenizer;

class DataLoader {
 public:
  // Throws UsageError for impossible options, and for a split without a document or a target.
  DataLoader(const Corpora& corpora, const DataLoaderOptions& options);
  DataLoader(std::shared_ptr<const TokenCorpus> corpus, const DataLoaderOptions& options);
  // Reads streams instead of corpora (rhea/data/streaming/file_stream.h). It holds out no documents.
  DataLoader(std::vector<std::shared_ptr<const FileStream>> streams, const DataLoaderOptions& options);
  DataLoader(const DataLoader&) = delete;
  DataLoader& operator=(const DataLoader&) = delete;
  ~DataLoader();

  // Starts again as a new loader with these arguments would.
  void reset(const Corpora& corpora, const DataLoaderOptions& options);

  // Starts again with one document in each row, and without shared prefixes.
  void unpack();

  // This rank's microbatches, or nothing when the epochs are over.
  std::optional<std::vector<Batch>> next_step();
  // Returns ExampleRecord::document of each example of that step, and stays where it is. Of a corpus of indices, it
  // includes the skipped microbatches.
  std::vector<std::int64_t> next_documents();

  // From the next step on, skips microbatch m of this rank where skipped[m] is true: next_step() returns a Batch without
  // sequences in its place. For callers that divide a step unevenly, or only advance the position. An empty vector skips none.
  void skip_microbatches(std::vector<bool> skipped);

  // Starts reading ahead now, instead of in next_step().
  void prefetch();
  // Waits up to `patience` while steps are being read ahead. After true, seek() does not wait for data; nor does next_step(), if
  // reading has started.
  bool wait_until_idle(std::chrono::milliseconds patience);

  // Where the next step begins.
  const DataPosition& position() const { return position_; }
  // Continues from there. Rank, world and batch sizes may have changed since, and with Packing::kConcat seq_len unless a shuffled
  // epoch is under way. Throws Error if data, seed, shuffling, framing, packing or split are not those of the position, or there
  // is no such place; the loader then stays where it is.
  void seek(DataPosition position);
  // Continues each dataset from where `earlier` has left it, whatever the weights, the other datasets, the length and the seed.
  std::vector<DatasetFate> begin_stage(const DataPosition& earlier, StageOptions how);
  // Continues at the same point of the epoch, in data whose tokens have changed.
  void seek_same_point(const DataPosition& position);
  void rewind() { seek({}); }  // to the beginning: another validation pass

  // Until the epochs are over; of packed rows, about. Nothing: they never are, or a stream has not reached its end.
  std::optional<std::int64_t> steps_left() const;

  // Rows of a step, of all ranks.
  std::int64_t global_batch_size() const { return options_.world * options_.microbatches * options_.local_batch_size; }

  const Corpora& corpora() const { return corpora_; }
  bool is_streaming() const { return !streams_.empty(); }  // then it has no corpora
  const DataLoaderOptions& options() const { return options_; }

  // Seconds that next_step() has waited for data since this was last asked.
  double waited_seconds() { return std::exchange(waited_, 0.0); }

  // Of packed rows, a line for people: the share of padding, and how many documents are over-long. Else empty.
  const std::string& packing_summary() const { return packing_summary_; }

 private:
  struct Step {
    std::vector<Batch> batches;
    std::vector<RowPlace> next;
    bool is_last = false;
  };
  class Prefetcher;

  void open_corpora();
  void open_streams();
  void open_sources(const DataStage& stage);
  void enter_stage(const DataStage& stage);
  void pin_revisions(const DataPosition& position);
  std::string hash_of_files_read(const std::vector<RowPlace>& places, const DataStage& stage) const;
  bool differs_only_in_unread_files(const DataPosition& position) const;
  DataLoaderOptions options_of_source(std::size_t index, const DataStage& stage) const;
  std::vector<RowPlace> places_of(const DataPosition& position) const;
  [[nodiscard]] bool skips(std::size_t microbatch) const;
  std::optional<Step> read_step();
  Batch read_microbatch();

  DataLoaderOptions options_;
  Corpora corpora_;
  std::vector<std::shared_ptr<const FileStream>> streams_;
  std::stop_source stop_streams_;
  std::string packing_summary_;
  std::unique_ptr<RowMixture> rows_;
  std::int64_t num_rows_ = 0;  // until the epochs are over
  double mean_weight_ = 1;     // of a target
  DataPosition position_;
  bool has_ended_ = false;  // at position_
  double waited_ = 0;
  std::vector<bool> skipped_;               // by microbatch
  std::unique_ptr<Prefetcher> prefetcher_;  // reads rows_ while it is there; none before the first step
};

// Getters for recipes. They throw UsageError if the tokenizer lacks a token that is to be added.
struct FramingOptions {
  bool add_bos = true;
  bool add_eos = true;
};
// Returns the options with the tokens that `framing` asks for.
DataLoaderOptions with_framing(DataLoaderOptions options, const Tokenizer& tokenizer, FramingOptions framing);

// A validation pass: one epoch of each corpus in file order, without weights, one microbatch a step, the same number of steps on
// every rank. Use: while (auto step = loader->next_step()) ...; loader->rewind().
std::unique_ptr<DataLoader> build_validation_loader(const Corpora& corpora, const Tokenizer& tokenizer, FramingOptions framing,
                                                    DataLoaderOptions options);

}  // namespace rhea
