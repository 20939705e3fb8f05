// The sequence of tokens that data_loader.h describes, cut into rows, which are served in shuffled order.
//
// What is left of an epoch from some token on is cut and shuffled as a whole. That token is the epoch's first, or where an old
// checkpoint stands, from when rows came in the order of the documents. So a place is that token (the index of its document in
// the epoch's order, and its own in the document) and how many rows of that rest have been served. Without shuffling, rows come
// in order and a place is the next row's first token.
//
// A later stage may have another length or seed. It joins the rows that the earlier ones have left (RowPlace::earlier), in their
// order in the epoch, and cuts and shuffles those. A new document begins at each gap.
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
        cache_(documents_.index_cache().with("lengths")) {
    open_rest({});
  }

  RowPlace place() const override {
    if (options_.shuffle || ended()) {
      return rest_;
    }
    const auto [document, token] = lengths_.find(first_token_ + (rest_.served * seq_len_));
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
    std::fill_n(batch.tokens.begin() + (row * seq_len_), seq_len_, documents_.padding_token());
    std::fill_n(batch.labels.begin() + (row * seq_len_), seq_len_, kIgnoredLabel);
    if (ended()) {
      return;
    }
    const std::int64_t first = row_order_(rest_.served) * seq_len_;
    std::vector<Stretch> stretches;
    add_stretches(left_.size(), {.first = first, .targets = std::min(seq_len_, num_targets_ - first)}, stretches);
    std::int64_t at = 0;
    for (const Stretch& stretch : stretches) {
      write_stretch(stretch, batch, row, at);
      at += stretch.targets;
    }
    skip_row();
  }

  std::int64_t rows_per_epoch() const override { return rows_of(lengths_.total() - 1, seq_len_); }

  [[nodiscard]] std::optional<std::int64_t> rows_to_place() const override {
    const std::int64_t in_epoch = ended() ? 0 : rows_per_epoch() - (num_rows_ - rest_.served);
    return (rest_.epoch * rows_per_epoch()) + in_epoch;
  }

 private:
  // Consecutive targets, counted from the beginning of the rest.
  struct Stretch {
    std::int64_t first = 0;
    std::int64_t targets = 0;
  };

  static std::int64_t rows_of(std::int64_t targets, std::int64_t seq_len) { return (targets + seq_len - 1) / seq_len; }

  // Finds `wanted`, which counts only what the first `stages` stages have left.
  void add_stretches(std::size_t stages, Stretch wanted, std::vector<Stretch>& found) const {
    if (stages == 0 && !found.empty() && found.back().first + found.back().targets == wanted.first) {
      found.back().targets += wanted.targets;
    } else if (stages == 0) {
      found.push_back(wanted);
    }
    for (std::int64_t done = 0; stages > 0 && done < wanted.targets;) {
      const std::int64_t length = rest_.earlier[stages - 1].seq_len;
      const auto [row, offset] = left_[stages - 1].find(wanted.first + done);
      const std::int64_t count = std::min(wanted.targets - done, length - offset);
      add_stretches(stages - 1, {.first = (row * length) + offset, .targets = count}, found);
      done += count;
    }
  }

  // Writes from position `at` of the row on, and makes the rest of the row a document of padding.
  void write_stretch(const Stretch& stretch, Batch& batch, std::int64_t row, std::int64_t at) {
    const std::int64_t start = (row * seq_len_) + at;
    const std::int64_t room = seq_len_ - at;
    const auto labels = std::span(batch.labels).subspan(start, room);
    const auto mark_document = [&](std::int64_t begin, std::int64_t end) {
      if (options_.document_mask) {
        std::fill_n(batch.document_starts.begin() + start + begin, end - begin, static_cast<std::int32_t>(at + begin));
      }
    };
    const std::int64_t available = stretch.targets + 1;  // the last token is only a target
    tokens_.resize(static_cast<std::size_t>(available));
    auto [document, token] = lengths_.find(first_token_ + stretch.first);
    for (std::int64_t done = 0; done < available; ++document, token = 0) {
      const std::int64_t number = order_(document);
      const std::int64_t count = std::min(available - done, length_of(number) - token);
      if (count == 0) {
        continue;  // of the other split
      }
      documents_.copy(number, token, std::span(tokens_).subspan(done, count));
      mark_document(done, std::min(done + count, room));
      const bool first_is_target = done > 0 && !(options_.document_mask && token == 0);
      const std::int64_t skipped = first_is_target ? 0 : 1;
      const auto targets = labels.subspan(done + skipped - 1, count - skipped);
      std::copy_n(tokens_.begin() + done + skipped, targets.size(), targets.begin());
      batch.valid_labels +=
          static_cast<std::int64_t>(targets.size()) - documents_.ignore_non_targets(number, token + skipped, targets);
      const std::int64_t first_label = std::max<std::int64_t>(done - 1, 0);
      documents_.add_example(number, batch, start + first_label, done + count - 1 - first_label);
      done += count;
    }
    const std::int64_t used = std::min(available, room);
    std::copy_n(tokens_.begin(), used, batch.tokens.begin() + start);
    mark_document(used, room);
  }

  // Returns the order of the rows that follow those of the stages in left_.
  [[nodiscard]] Permutation order_of_rows(std::uint64_t seed, std::int64_t rows) const {
    const std::string stage = left_.empty() ? "" : fmt::format(" {}", left_.size());
    const std::string rest = fmt::format("{} {} {}{}", rest_.epoch, rest_.document, rest_.token, stage);
    return options_.shuffle ? Permutation(stream_key(stream_key(seed, "order of rows"), rest), rows) : Permutation();
  }

  void leave_out(const ServedRows& served) {
    const std::int64_t rows = rows_of(num_targets_, served.seq_len);
    if (served.rows >= rows || !options_.shuffle) {
      fail("data position: an earlier stage cannot have taken {} of {} sequences", served.rows, rows);
    }
    const InversePermutation turn(order_of_rows(served.seed.value_or(options_.seed), rows));
    left_.emplace_back(rows, [turn, served, targets = num_targets_](std::int64_t row) {
      return turn(row) < served.rows ? 0 : std::min(served.seq_len, targets - (row * served.seq_len));
    });
    num_targets_ = left_.back().total();
  }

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
      num_targets_ = lengths_.total() - first_token_ - 1;  // the very first token is none
      left_.clear();
      for (const ServedRows& served : rest_.earlier) {
        leave_out(served);
      }
      num_rows_ = rows_of(num_targets_, seq_len_);
      if (num_rows_ > 0) {
        row_order_ = order_of_rows(options_.seed, num_rows_);
        return;
      }
      rest_ = {.epoch = rest_.epoch + 1};
    }
  }

  FramedDocuments documents_;
  DataLoaderOptions options_;
  std::int64_t seq_len_;
  IndexCache cache_;

  std::optional<std::int64_t> measured_epoch_;
  Permutation order_;  // of the measured epoch's documents
  SizeIndex lengths_;  // of those documents

  RowPlace rest_;  // where it begins, and how many of its rows have been served
  std::int64_t first_token_ = 0, num_rows_ = 0;
  std::vector<SizeIndex> left_;   // for each of rest_.earlier, the targets in those of its rows that it has not served
  std::int64_t num_targets_ = 0;  // that all of them have left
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
