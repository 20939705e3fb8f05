// Rows of several corpora in turn, each with its own epochs and its own place.
//
// With weights each row comes from one corpus, chosen by the number of the row and the weights alone: after any n rows,
// corpus i has given between n w_i - 1 and n w_i + 1 of them, where w are the weights divided by their sum (Tijdeman, "The
// chairman assignment problem", 1980). The mixture ends when it is the turn of a corpus whose epochs are over: the shares
// hold to the end. Without weights the corpora come one after the other, each to its end.
#pragma once

#include "rhea/data/loader/row_source.h"

#include <cstdint>
#include <memory>
#include <span>
#include <vector>

namespace rhea {

class RowMixture {
 public:
  // At least one corpus; as many weights as corpora, each above 0, or none.
  RowMixture(std::vector<std::unique_ptr<RowSource>> corpora, std::vector<double> weights);

  // Counts the shares and the epochs from where these datasets begin. There is one for each corpus, or none.
  void begin_at(std::span<const StagedDataset> datasets);
  // Returns places(), with the counts of rows that their present length would have given.
  [[nodiscard]] std::vector<RowPlace> recounted_places() const;

  // The place in each corpus.
  std::vector<RowPlace> places() const;
  // Throws Error if these corpora do not have such places.
  void seek(std::span<const RowPlace> places);
  // Does so for the places of other rows: each corpus goes to the same epoch and window, and as near as it can to the same count.
  void seek_same_point(std::span<const RowPlace> places, bool are_streams);

  // From the beginning of the stage until the first corpus has ended, or without weights all have; of packed rows, about.
  std::int64_t num_rows(std::int64_t epochs) const;

  // As in RowSource.
  bool ended() const { return corpora_[next()]->ended(); }
  void skip_row() { take_turn().skip_row(); }
  void read_row(Batch& batch, std::int64_t row);

 private:
  std::size_t next() const;  // the corpus that gives the next row
  std::size_t next_by_weight() const;
  RowSource& take_turn();  // counts the row

  std::vector<std::unique_ptr<RowSource>> corpora_;
  std::vector<double> weights_;           // adding up to 1, or empty
  std::vector<std::int64_t> rows_;        // given by each so far
  std::vector<std::int64_t> first_rows_;  // of those, before this stage
  std::vector<std::int64_t> first_epochs_;
  std::int64_t total_ = 0;  // in this stage
};

}  // namespace rhea
