// Rows that hold whole documents, never cut across two rows.
//
// A document of n framed tokens has n - 1 targets and takes as many positions of a row: position i holds token i and its
// label is token i + 1. Its last token is a label only, so a document of seq_len + 1 tokens fills a row exactly, and
// no row predicts the first token of a document. One of fewer than two tokens has no target and is left out.
//
// Documents are taken in the epoch's order in windows of about packing_window rows' worth of targets, at most 2^18
// documents; each window is packed by its lengths alone (bin_packing.h). Windows do not depend on ranks or batch sizes and end
// with their epoch. Their rows come in a shuffled order, or as packed when the documents are not shuffled.
//
// If documents are shuffled and some are split, the pieces of all documents are shuffled instead, so that a long document is
// spread over the epoch.
//
// A preference pair is packed as one piece, of two documents. The examples of one chat are shuffled as one, and stay in one row
// as far as they fit, so that the model computes their common beginning once.
//
// A place is (epoch, index of the window's first document or piece in the epoch's order, row in the window, rows of the epoch
// served in pieces): to go there costs the packing of one window. In the middle of an epoch without rows served in pieces, the
// place is from an old checkpoint, from before there were pieces: that epoch continues by documents.
//
// Neighboring pieces of a split document share one token, so every target occurs once. A piece does not see those before it, and
// pieces without targets are left out.
#include "rhea/core/error.h"
#include "rhea/core/printable.h"
#include "rhea/core/random.h"
#include "rhea/data/loader/bin_packing.h"
#include "rhea/data/loader/data_report.h"
#include "rhea/data/loader/preference_pairs.h"
#include "rhea/data/loader/row_source.h"
#include "rhea/data/loader/size_index.h"
#include "rhea/data/sample_formats/prompt_hashes.h"

#include <algorithm>
#include <cmath>
#include <utility>
#include <vector>

namespace rhea {
namespace {

constexpr std::size_t kMostPiecesOfWindow = std::size_t{1} << 18;
constexpr std::int64_t kMostPiecesOfDocument = std::int64_t{1} << 22;

PackedItems pack_lengths(std::span<const std::int64_t> lengths, Packing packing, std::int64_t capacity) {
  if (packing == Packing::kGreedy) {
    return pack_greedy(lengths, capacity);
  }
  return packing == Packing::kBestFit ? pack_best_fit(lengths, capacity) : pack_first_fit(lengths, capacity);
}

class PackedRows : public RowSource {
 public:
  PackedRows(FramedDocuments documents, const DataLoaderOptions& options)
      : documents_(std::move(documents)),
        options_(options),
        seq_len_(options.seq_len),
        key_(stream_key(options.seed, "order of packed rows")) {
    survey();
    open_window(0, 0, pieces_.total() > 0);
    const auto rows_a_target = static_cast<double>(window_.rows.size()) / static_cast<double>(window_.targets);
    rows_per_epoch_ = std::llround(static_cast<double>(counts_.targets - counts_.targets_left_out) * rows_a_target);
  }

  RowPlace place() const override {
    return {.epoch = window_.epoch, .document = window_.first, .token = row_, .served = served_};
  }

  void seek(const RowPlace& place) override {
    const bool is_begin = place.document == 0 && place.token == 0;
    const bool in_pieces = pieces_.total() > 0 && (is_begin || place.served > 0);
    const bool at_end = options_.epochs > 0 && place.epoch == options_.epochs && is_begin;
    const bool possible = place.epoch >= 0 && (options_.epochs == 0 || place.epoch < options_.epochs) && place.document >= 0 &&
                          place.document < (in_pieces ? pieces_.total() : documents_.num_places()) && place.token >= 0;
    if (possible || at_end) {
      served_ = place.served;
      open_window(place.epoch, place.document, in_pieces);
    }
    const bool there = possible && window_.epoch == place.epoch && std::cmp_less(place.token, window_.rows.size());
    if (!there && !at_end) {
      fail_usage("data position: epoch {}, document {}, sequence {} does not exist; the data has {} documents{}", place.epoch,
                 place.document, place.token, documents_.num_places(),
                 options_.epochs > 0
                     ? fmt::format(" and {} epochs. If the run is beyond dataset.epochs, raise that", options_.epochs)
                     : "");
    }
    row_ = place.token;
  }

  bool ended() const override { return options_.epochs > 0 && window_.epoch >= options_.epochs; }

  void skip_row() override {
    if (ended()) {
      return;
    }
    served_ += window_.in_pieces ? 1 : 0;
    if (std::cmp_equal(++row_, window_.rows.size())) {
      open_window(window_.epoch, window_.end, window_.in_pieces);
    }
  }

  void read_row(Batch& batch, std::int64_t row) override {
    std::int64_t at = 0;
    if (!ended()) {
      for (const std::int32_t piece : window_.rows[row_]) {
        at = options_.pairs ? write_pair(window_.pieces[piece].number, at, batch, row)
                            : write_piece(window_.pieces[piece], at, batch, row);
      }
    }
    // Padding is a document of its own: no token that counts looks at it.
    const std::int64_t first = row * seq_len_ + at, count = seq_len_ - at;
    std::fill_n(batch.tokens.begin() + first, count, documents_.padding_token());
    std::fill_n(batch.labels.begin() + first, count, kIgnoredLabel);
    std::fill_n(batch.document_starts.begin() + first, count, static_cast<std::int32_t>(at));
    skip_row();
  }

  std::int64_t rows_per_epoch() const override { return rows_per_epoch_; }

  // The epochs of a small dataset differ by a large fraction of their sequences, so they are counted. Saved runs with the other
  // packings have schedules that follow the estimate, and those of saved greedy runs depend on both limits.
  std::int64_t rows_in(std::int64_t epochs) const override {
    constexpr std::int64_t kMostCountedTargets = 4'000'000;
    constexpr std::int64_t kMostCountedEpochs = 1000;
    const std::int64_t counted = std::min({epochs, kMostCountedEpochs, kMostCountedTargets / counts_.targets});
    if (options_.packing != Packing::kGreedy || counted == 0) {
      return RowSource::rows_in(epochs);
    }
    PackedRows from_start(documents_, options_);
    std::int64_t rows = 0;
    while (from_start.window_.epoch < counted && !from_start.ended()) {
      from_start.skip_row();
      ++rows;
    }
    return rows * epochs / counted;
  }

  // How many documents are over-long and what becomes of them, and the share of padding in the next window.
  std::string summary() const override {
    const std::int64_t rows = std::ssize(window_.rows), positions = std::max(rows * filled(), window_.targets);
    std::string text = options_.packing == Packing::kNone && !options_.pairs
                           ? "one document per sequence"
                           : fmt::format("{:.2f} % of the first {} sequences is padding",
                                         percent(positions - window_.targets, positions), with_thousands(rows));
    if (options_.pairs) {
      return fmt::format("{}; {:.1f} pairs per sequence; {}", pair_counts_.summary(seq_len_),
                         static_cast<double>(window_.pieces.size()) / static_cast<double>(rows), text);
    }
    if (counts_.overlong == 0) {
      return text + "; every document fits into a sequence";
    }
    text += fmt::format("; {} of {} documents ({:.2f} %) are longer than a sequence and {}", with_thousands(counts_.overlong),
                        with_thousands(documents_.split().num_documents()),
                        percent(counts_.overlong, documents_.split().num_documents()), fate_of_overlong(options_.overlong));
    if (options_.overlong == Overlong::kSplit) {
      text += ": a later piece is trained on without what the earlier ones say (dataset.overlong)";
    }
    if (counts_.targets_left_out > 0) {
      const TruncationCounts counts = count_truncation(documents_, options_);
      text += fmt::format(", which leaves out {:.2f} % of the targets", percent(counts.lost_targets, counts.targets));
    }
    return text;
  }

 private:
  // Targets [first + 1, first + targets] of a framed document, and the tokens before each of them.
  struct Piece {
    std::int64_t number = 0, first = 0, targets = 0;
    bool continues_chat = false;  // of the piece before it
  };
  struct Window {
    std::int64_t epoch = 0, first = 0, end = 0;  // documents or pieces [first, end) in the epoch's order
    bool in_pieces = false;
    std::int64_t targets = 0;
    std::vector<Piece> pieces = {};
    PackedItems rows = {};  // of pieces, in the order in which they are handed out
  };

  // Of an epoch.
  struct Counts {
    std::int64_t targets = 0;
    std::int64_t targets_left_out = 0;
    std::int64_t overlong = 0;
  };

  // One pass over the lengths: what becomes of over-long documents, and that there is a target in a row at all.
  Counts count_epoch() const {
    Counts counts;
    bool has_target = false;
    for (std::int64_t number = 0; number < documents_.num_places(); ++number) {
      if (!documents_.split().contains(number)) {
        continue;
      }
      const std::int64_t targets = documents_.length(number) - 1, served = served_targets(number);
      counts.targets += targets;
      counts.targets_left_out += targets - served;
      counts.overlong += targets > seq_len_ ? 1 : 0;
      has_target = has_target || documents_.has_target(number, 1, served);
      if (served / seq_len_ >= kMostPiecesOfDocument) {
        fail_usage(
            "{}: document {} has {} tokens, too many to split into sequences of {} tokens. Split the text into smaller documents",
            documents_.split().corpus().name(), number, targets + 1, seq_len_);
      }
    }
    if (!has_target) {
      fail_usage(
          "{}: no target is left to train on in sequences of {} tokens. {} of {} documents are longer than a sequence, and "
          "dataset.overlong cuts or drops them. Use dataset.overlong=split or a larger training.seq_len",
          documents_.split().corpus().name(), seq_len_, counts.overlong, documents_.split().num_documents());
    }
    return counts;
  }

  void survey() {
    if (options_.pairs) {
      pair_counts_ = count_pairs(documents_, options_);
      counts_.targets = pair_counts_.positions;
      return;
    }
    if (documents_.split().corpus().holds_indices() && documents_.length(0) == 2) {
      counts_.targets = documents_.split().num_documents();
      return;
    }
    const IndexCache cache =
        documents_.index_cache().with(fmt::format("pieces {} {}", seq_len_, fate_of_overlong(options_.overlong)));
    counts_ = cache.value("packing", [this] { return count_epoch(); });
    if (options_.shuffle && counts_.overlong > 0 && options_.overlong == Overlong::kSplit) {
      pieces_ =
          SizeIndex(documents_.num_places(), [this](std::int64_t number) { return num_pieces(number); }, Permutation(), cache);
    }
  }

  // How many of a document's targets are in rows.
  std::int64_t served_targets(std::int64_t number) const {
    const std::int64_t targets = documents_.length(number) - 1;
    if (targets <= seq_len_ || options_.overlong == Overlong::kSplit) {
      return targets;
    }
    return options_.overlong == Overlong::kDrop ? 0 : seq_len_;
  }

  // Of a row or less.
  std::int64_t num_pieces(std::int64_t number) const {
    return documents_.split().contains(number) ? (served_targets(number) + seq_len_ - 1) / seq_len_ : 0;
  }

  // The first one with a row from there on. Every epoch has a row (survey), so the search ends.
  void open_window(std::int64_t epoch, std::int64_t first, bool in_pieces) {
    window_ = {.epoch = epoch, .first = first, .in_pieces = in_pieces};
    row_ = 0;
    while (!ended()) {
      collect_pieces();
      if (!window_.pieces.empty()) {
        pack();
        return;
      }
      window_ = {.epoch = window_.epoch + 1, .in_pieces = pieces_.total() > 0};
      served_ = 0;
    }
  }

  void collect_pieces() {
    const std::int64_t enough = options_.packing_window * seq_len_;
    const std::int64_t count = window_.in_pieces ? pieces_.total() : documents_.num_places();
    const Permutation order = window_.in_pieces ? Permutation(stream_key(key_, fmt::format("pieces {}", window_.epoch)), count)
                                                : documents_.order_of(window_.epoch);
    window_.end = window_.first;
    while (window_.end < count && window_.targets < enough && window_.pieces.size() < kMostPiecesOfWindow) {
      if (!options_.shuffle) {
        window_.end = std::min(documents_.split().skip_others(window_.end), count - 1);
      }
      const std::int64_t next = order(window_.end++);
      if (window_.in_pieces) {
        const auto [number, piece] = pieces_.find(next);
        add_piece(number, piece);
      } else if (options_.pairs) {
        add_pair(next);
      } else if (!continues_chat(next)) {
        add_documents_from(next);
      }
    }
  }

  // Tells whether the document comes with the one before it, whose chat it holds with further responses.
  bool continues_chat(std::int64_t number) const {
    if (!options_.shuffle || options_.packing == Packing::kNone || number == 0 || number == documents_.num_places()) {
      return false;
    }
    const PromptHashes& before = documents_.split().corpus().prompt_hashes(number - 1);
    const PromptHashes& own = documents_.split().corpus().prompt_hashes(number);
    return own.record == before.record && own.exchanges.size() > before.exchanges.size();
  }

  void add_documents_from(std::int64_t first) {
    const std::size_t earlier = window_.pieces.size();
    for (std::int64_t number = first; number == first || continues_chat(number); ++number) {
      for (std::int64_t piece = 0; piece < num_pieces(number); ++piece) {
        add_piece(number, piece, number > first && window_.pieces.size() > earlier);
      }
    }
  }

  void add_piece(std::int64_t number, std::int64_t piece, bool follows = false) {
    const std::int64_t first = piece * seq_len_;
    const std::int64_t targets = std::min(seq_len_, served_targets(number) - first);
    // A piece without a target would be computed for nothing.
    if (documents_.has_target(number, first + 1, targets)) {
      window_.pieces.push_back({number, first, targets, follows});
      window_.targets += targets;
    }
  }

  void add_pair(std::int64_t number) {
    if (number % 2 != 0 || !documents_.split().contains(number)) {
      return;
    }
    if (const PairLengths pair = fit_pair(documents_, number, options_); pair.chosen > 0) {
      window_.pieces.push_back({number, 0, pair.chosen + pair.rejected});
      window_.targets += pair.chosen + pair.rejected;
    }
  }

  std::int64_t filled() const { return options_.filled_tokens > 0 ? std::min(options_.filled_tokens, seq_len_) : seq_len_; }

  void pack() {
    std::vector<std::int64_t> lengths;
    PackedItems bundles;  // of pieces that go into one row
    for (std::int32_t i = 0; i < std::ssize(window_.pieces); ++i) {
      const Piece& piece = window_.pieces[i];
      const std::int64_t length = options_.packing == Packing::kNone ? seq_len_ : piece.targets;
      if (!piece.continues_chat || lengths.back() + length > seq_len_) {
        lengths.push_back(0);
        bundles.emplace_back();
      }
      lengths.back() += length;
      bundles.back().push_back(i);
    }
    std::ranges::for_each(lengths, [this](std::int64_t& length) { length = std::min(length, filled()); });
    const PackedItems rows = pack_lengths(lengths, options_.packing, filled());
    const std::uint64_t key = stream_key(key_, fmt::format("{} {}", window_.epoch, window_.first));
    const Permutation order = options_.shuffle ? Permutation(key, std::ssize(rows)) : Permutation();
    for (std::int64_t i = 0; i < std::ssize(rows); ++i) {
      std::vector<std::int32_t>& row = window_.rows.emplace_back();
      for (const std::int32_t bundle : rows[order(i)]) {
        row.insert(row.end(), bundles[bundle].begin(), bundles[bundle].end());
      }
    }
  }

  std::int64_t write_piece(const Piece& piece, std::int64_t at, Batch& batch, std::int64_t row) {
    const std::int64_t first = row * seq_len_ + at;
    const auto labels = std::span(batch.labels).subspan(first, piece.targets);
    tokens_.resize(static_cast<std::size_t>(piece.targets) + 1);
    documents_.copy(piece.number, piece.first, tokens_);
    std::copy(tokens_.begin(), tokens_.end() - 1, batch.tokens.begin() + first);
    std::copy(tokens_.begin() + 1, tokens_.end(), labels.begin());
    std::fill_n(batch.document_starts.begin() + first, piece.targets, static_cast<std::int32_t>(at));
    batch.valid_labels += piece.targets - documents_.ignore_non_targets(piece.number, piece.first + 1, labels);
    documents_.add_example(piece.number, batch, first, piece.targets);
    return at + piece.targets;
  }

  std::int64_t write_pair(std::int64_t chosen, std::int64_t at, Batch& batch, std::int64_t row) {
    const PairLengths pair = fit_pair(documents_, chosen, options_);
    const std::int64_t middle = write_piece({chosen, 0, pair.chosen}, at, batch, row);
    return write_piece({chosen + 1, 0, pair.rejected}, middle, batch, row);
  }

  FramedDocuments documents_;
  DataLoaderOptions options_;
  std::int64_t seq_len_;
  std::uint64_t key_;
  std::int64_t rows_per_epoch_ = 0;  // if all windows are packed like the first
  Counts counts_;
  SizeIndex pieces_;  // of each document; empty: not to be shuffled
  PairCounts pair_counts_;
  Window window_;
  std::int64_t row_ = 0;              // in the window
  std::int64_t served_ = 0;           // rows of the epoch, if it is taken in pieces
  std::vector<std::int64_t> tokens_;  // of one piece and the token after it
};

}  // namespace

std::unique_ptr<RowSource> build_packed_rows(FramedDocuments documents, const DataLoaderOptions& options) {
  return std::make_unique<PackedRows>(std::move(documents), options);
}

}  // namespace rhea
