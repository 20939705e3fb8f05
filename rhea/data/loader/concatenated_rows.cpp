// The sequence of tokens that data_loader.h describes, cut into rows, which are served in shuffled order.
//
// What is left of an epoch from some token on is cut and shuffled as a whole. That token is the epoch's first, or where an old
// checkpoint stands, from when rows came in the order of the documents. So a place is that token (the index of its document in
// the epoch's order, and its own in the document) and how many rows of that rest have been served. Without shuffling, rows come
// in order and a place is the next row's first token.
//
// Costs one pass over the lengths of the documents an epoch, and half a byte a document. The result is cached (index_cache.h).
#include "rhea/core/error.h"
#include "rhea/core/random.h"
#include "rhea/data/loader/row_source.h"
#include "rhea/data/loader/size_index.h"

#include <algorithm>
#include <optional>
#include <thread>
#include <vector>

namespace rhea {
namespace {

class ConcatenatedRows : public RowSource {
 public:
  ConcatenatedRows(FramedDocuments documents, const DataLoaderOptions& options)
      : documents_(std::move(documents)),
        options_(options),
        seq_len_(options.seq_len),
        key_(stream_key(options.seed, "order of rows")),
        cache_(documents_.index_cache().with("lengths")) {
    open_rest({});
  }

  RowPlace place() const override {
    if (options_.shuffle || ended()) {
      return rest_;
    }
    const auto [document, token] = lengths_.find(next_token());
    return {.epoch = rest_.epoch, .document = document, .token = token};
  }

  void seek(const RowPlace& place) override {
    const std::int64_t documents = documents_.num_places();
    const bool at_end =
        options_.epochs > 0 && place.epoch == options_.epochs && place.document == 0 && place.token == 0 && place.served == 0;
    const bool possible = place.epoch >= 0 && (options_.epochs == 0 || place.epoch < options_.epochs) && place.document >= 0 &&
                          place.document < documents && place.token >= 0 && place.served >= 0;
    if (!possible && !at_end) {
      fail_usage("data position: epoch {}, document {}, token {} does not exist; the data has {} documents{}", place.epoch,
                 place.document, place.token, documents,
                 options_.epochs > 0
                     ? fmt::format(" and {} epochs. If the run is beyond dataset.epochs, raise that", options_.epochs)
                     : "");
    }
    if (possible) {
      measure(place.epoch);
      // A document of the other split has a first token only: it stands for the next document of ours.
      if (place.token > 0 && place.token >= length_of(order_(place.document))) {
        fail("cannot resume in the data: document {} of epoch {} has no token {}. Has the data changed since the checkpoint?",
             place.document, place.epoch, place.token);
      }
    }
    open_rest(place);
    if (place.served > 0 && (rest_.epoch != place.epoch || place.served >= num_rows_)) {
      fail("cannot resume in the data: epoch {} ends before the saved position. Has the data changed since the checkpoint?",
           place.epoch);
    }
  }

  bool ended() const override { return options_.epochs > 0 && rest_.epoch >= options_.epochs; }
  void skip_row() override {
    if (!ended() && ++rest_.served == num_rows_) {
      open_rest({.epoch = rest_.epoch + 1});
    }
    if (2 * rest_.served >= num_rows_) {
      measure_ahead(rest_.epoch + 1);
    }
  }

  void read_row(Batch& batch, std::int64_t row) override {
    const auto tokens = std::span(batch.tokens).subspan(row * seq_len_, seq_len_);
    const auto labels = std::span(batch.labels).subspan(row * seq_len_, seq_len_);
    const auto mark_document = [&](std::int64_t begin, std::int64_t end) {
      if (options_.document_mask) {
        std::fill_n(batch.document_starts.begin() + row * seq_len_ + begin, end - begin, static_cast<std::int32_t>(begin));
      }
    };
    std::fill(tokens.begin(), tokens.end(), documents_.padding_token());
    std::fill(labels.begin(), labels.end(), kIgnoredLabel);
    if (ended()) {
      return;
    }
    const std::int64_t first = next_token();
    const std::int64_t available = std::min(seq_len_ + 1, lengths_.total() - first);  // one more than the row: its last target
    tokens_.resize(static_cast<std::size_t>(available));
    auto [document, token] = lengths_.find(first);
    for (std::int64_t done = 0; done < available; ++document, token = 0) {
      const std::int64_t number = order_(document);
      const std::int64_t count = std::min(available - done, length_of(number) - token);
      if (count == 0) {
        continue;  // of the other split
      }
      documents_.copy(number, token, std::span(tokens_).subspan(done, count));
      mark_document(done, std::min(done + count, seq_len_));
      const bool first_is_target = done > 0 && !(options_.document_mask && token == 0);
      const std::int64_t skipped = first_is_target ? 0 : 1;
      const auto targets = labels.subspan(done + skipped - 1, count - skipped);
      std::copy_n(tokens_.begin() + done + skipped, targets.size(), targets.begin());
      batch.valid_labels +=
          static_cast<std::int64_t>(targets.size()) - documents_.ignore_non_targets(number, token + skipped, targets);
      const std::int64_t first_label = std::max<std::int64_t>(done - 1, 0);
      documents_.add_example(number, batch, (row * seq_len_) + first_label, done + count - 1 - first_label);
      done += count;
    }
    const std::int64_t used = std::min(available, seq_len_);
    std::copy_n(tokens_.begin(), used, tokens.begin());
    mark_document(used, seq_len_);
    skip_row();
  }

  std::int64_t rows_per_epoch() const override { return rows_from(0); }

 private:
  // Framed; 0 if the document is of the other split.
  std::int64_t length_of(std::int64_t number) const {
    return documents_.split().contains(number) ? documents_.length(number) : 0;
  }

  void measure(std::int64_t epoch) {
    if (measured_epoch_ && (*measured_epoch_ == epoch || !options_.shuffle)) {
      return;
    }
    order_ = documents_.order_of(epoch);
    lengths_ = SizeIndex(documents_.num_places(), std::bind_front(&ConcatenatedRows::length_of, this), order_, cache_);
    measured_epoch_ = epoch;
  }

  // Works in the background, so that no step waits for a pass over the corpus.
  void measure_ahead(std::int64_t epoch) {
    const bool has_new_order = options_.shuffle && (options_.epochs == 0 || epoch < options_.epochs);
    if (epoch <= epoch_ahead_ || !has_new_order || !cache_.stores_results()) {
      return;
    }
    epoch_ahead_ = epoch;
    thread_ahead_ = std::jthread([this, epoch](const std::stop_token& stop) {
      SizeIndex::build_ahead(documents_.num_places(), std::bind_front(&ConcatenatedRows::length_of, this),
                             documents_.order_of(epoch), cache_, stop);
    });
  }

  // Or the next epoch, if no target is left. A whole epoch has one (FramedDocuments), so the search ends.
  void open_rest(const RowPlace& begin) {
    rest_ = begin;
    while (!ended()) {
      measure(rest_.epoch);
      first_token_ = lengths_.begin_of(rest_.document) + rest_.token;
      num_rows_ = rows_from(first_token_);
      if (num_rows_ > 0) {
        const std::uint64_t key = stream_key(key_, fmt::format("{} {} {}", rest_.epoch, rest_.document, rest_.token));
        row_order_ = options_.shuffle ? Permutation(key, num_rows_) : Permutation();
        return;
      }
      rest_ = {.epoch = rest_.epoch + 1};
    }
  }

  // Of the epoch: where the next row begins.
  std::int64_t next_token() const { return first_token_ + row_order_(rest_.served) * seq_len_; }

  // The very first token is not a target.
  std::int64_t rows_from(std::int64_t token) const { return (lengths_.total() - token - 1 + seq_len_ - 1) / seq_len_; }

  FramedDocuments documents_;
  DataLoaderOptions options_;
  std::int64_t seq_len_;
  std::uint64_t key_;
  IndexCache cache_;

  std::optional<std::int64_t> measured_epoch_;
  Permutation order_;  // of the measured epoch's documents
  SizeIndex lengths_;  // of those documents

  RowPlace rest_;  // where it begins, and how many of its rows have been served
  std::int64_t first_token_ = 0, num_rows_ = 0;
  Permutation row_order_;
  std::vector<std::int64_t> tokens_;  // of one row and the token after it

  std::int64_t epoch_ahead_ = 0;
  std::jthread thread_ahead_;  // last: it uses other members, and ends first
};

}  // namespace

std::unique_ptr<RowSource> build_concatenated_rows(FramedDocuments documents, const DataLoaderOptions& options) {
  return std::make_unique<ConcatenatedRows>(std::move(documents), options);
}

}  // namespace rhea
