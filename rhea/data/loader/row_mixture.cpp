#include "rhea/data/loader/row_mixture.h"

#include "rhea/core/error.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <numeric>
#include <optional>
#include <utility>

namespace rhea {
namespace {

// Returns how many rows lead from the start of the place's epoch to its count of rows, or else to that epoch's last row. It moves
// the corpus, because only a walk counts packed rows exactly.
std::int64_t count_rows_into_epoch(RowSource& corpus, const RowPlace& place) {
  if (place.document == 0 && place.token == 0 && place.served == 0) {
    return 0;
  }
  corpus.seek({});
  std::int64_t rows = 0;
  for (std::int64_t row = 0; row < place.rows && !corpus.ended(); ++row) {
    const bool is_in_epoch = corpus.place().epoch == place.epoch;
    corpus.skip_row();
    if (corpus.place().epoch > place.epoch) {
      break;
    }
    rows += is_in_epoch ? 1 : 0;
  }
  return rows;
}

}  // namespace

RowMixture::RowMixture(std::vector<std::unique_ptr<RowSource>> corpora, std::vector<double> weights)
    : corpora_(std::move(corpora)),
      weights_(std::move(weights)),
      rows_(corpora_.size(), 0),
      first_rows_(rows_),
      first_epochs_(rows_) {
  const double sum = std::accumulate(weights_.begin(), weights_.end(), 0.0);
  for (double& weight : weights_) {
    weight /= sum;
  }
}

void RowMixture::begin_at(std::span<const StagedDataset> datasets) {
  for (std::size_t i = 0; i < std::min(datasets.size(), corpora_.size()); ++i) {
    first_rows_[i] = datasets[i].place.rows;
    first_epochs_[i] = datasets[i].first_epoch;
  }
}

std::vector<RowPlace> RowMixture::recounted_places() const {
  std::vector<RowPlace> recounted = places();
  for (std::size_t i = 0; i < corpora_.size(); ++i) {
    recounted[i].rows = corpora_[i]->rows_to_place().value_or(rows_[i]);
  }
  return recounted;
}

void RowMixture::read_row(Batch& batch, std::int64_t row) {
  const std::size_t corpus = next();
  const std::size_t known = batch.examples.size();
  take_turn().read_row(batch, row);
  for (ExampleRecord& example : std::span(batch.examples).subspan(known)) {
    example.corpus = corpus;
  }
}

std::vector<RowPlace> RowMixture::places() const {
  std::vector<RowPlace> places;
  for (std::size_t i = 0; i < corpora_.size(); ++i) {
    places.push_back(corpora_[i]->place());
    places.back().rows = rows_[i];
  }
  return places;
}

void RowMixture::seek(std::span<const RowPlace> places) {
  constexpr std::int64_t kMostRows = std::int64_t{1} << 48;  // their number times a weight stays exact enough
  if (places.size() != corpora_.size()) {
    fail("data position: the saved position is for {} corpora, but the data has {}", places.size(), corpora_.size());
  }
  total_ = 0;
  for (std::size_t i = 0; i < corpora_.size(); ++i) {
    rows_[i] = places[i].rows;
    if (rows_[i] < 0 || rows_[i] > kMostRows) {
      fail("data position: corpus {} has an impossible number of sequences: {}", i, rows_[i]);
    }
    corpora_[i]->seek(places[i]);
    total_ += rows_[i] - first_rows_[i];
  }
}

void RowMixture::seek_same_point(std::span<const RowPlace> places, bool are_streams) {
  std::vector<RowPlace> beginnings;
  for (const RowPlace& place : places) {
    beginnings.push_back({.epoch = place.epoch, .rows = place.rows, .window = place.window});
  }
  seek(beginnings);
  for (std::size_t i = 0; i < corpora_.size(); ++i) {
    const std::int64_t rows = are_streams ? places[i].served : count_rows_into_epoch(*corpora_[i], places[i]);
    corpora_[i]->seek(beginnings[i]);
    for (std::int64_t row = 0; row < rows; ++row) {
      corpora_[i]->skip_row();
    }
  }
}

std::int64_t RowMixture::num_rows(std::int64_t epochs) const {
  std::int64_t all = 0;
  double first = std::numeric_limits<double>::infinity();
  for (std::size_t i = 0; i < corpora_.size(); ++i) {
    const std::int64_t rows = epochs > 0 ? corpora_[i]->rows_in(first_epochs_[i] + epochs) - first_rows_[i] : 0;
    all += rows;
    first = std::min(first, weights_.empty() ? first : static_cast<double>(rows) / weights_[i]);
  }
  return weights_.empty() ? all : std::llround(first);
}

std::size_t RowMixture::next() const {
  if (!weights_.empty()) {
    return next_by_weight();
  }
  const auto last = corpora_.end() - 1;  // gives padding when all have ended
  return std::ranges::find_if_not(corpora_.begin(), last, &RowSource::ended) - corpora_.begin();
}

// Of the corpora that may give this row without getting ahead of their share by 1 or more, the one that must give a row first in
// order not to fall behind by as much.
std::size_t RowMixture::next_by_weight() const {
  const auto count = static_cast<double>(corpora_.size());
  if (corpora_.size() == 1) {
    return 0;
  }
  const double slack = 1 / (2 * count - 2);
  std::size_t most_behind = 0;
  std::optional<std::size_t> chosen;
  double largest_deficit = -std::numeric_limits<double>::infinity(), earliest = std::numeric_limits<double>::infinity();
  for (std::size_t i = 0; i < corpora_.size(); ++i) {
    const double deficit = weights_[i] * static_cast<double>(total_ + 1) - static_cast<double>(rows_[i] - first_rows_[i]);
    if (deficit > largest_deficit) {
      largest_deficit = deficit;
      most_behind = i;
    }
    const double deadline = (1 - slack - deficit) / weights_[i];
    if (deficit >= slack && deadline < earliest) {
      earliest = deadline;
      chosen = i;
    }
  }
  return chosen.value_or(most_behind);  // without one only because of rounding
}

RowSource& RowMixture::take_turn() {
  const std::size_t corpus = next();
  const std::int64_t count = corpora_[corpus]->ended() ? 0 : 1;  // else its row is padding
  rows_[corpus] += count;
  total_ += count;
  return *corpora_[corpus];
}

}  // namespace rhea
