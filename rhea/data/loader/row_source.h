// Where the rows of a data loader come from: an endless or ending sequence of rows, the same for any number of ranks.
#pragma once

#include "rhea/data/loader/batch.h"
#include "rhea/data/loader/bos_eos_framing.h"
#include "rhea/data/loader/data_position.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace rhea {

class RowSource {
 public:
  virtual ~RowSource() = default;

  // Of the next row, without `rows`. At the end of the last epoch it is a place from which more epochs can follow.
  virtual RowPlace place() const = 0;
  // Throws Error if there is no such place.
  virtual void seek(const RowPlace& place) = 0;

  // True when no target is left.
  virtual bool ended() const = 0;
  // Skips the next row, if there is one, without reading a token.
  virtual void skip_row() = 0;
  // Writes the next row into row `row` of the batch, padded if less is left, and counts its labels. Nothing but padding
  // when the source has ended.
  virtual void read_row(Batch& batch, std::int64_t row) = 0;

  // How many rows a whole epoch has; of packed rows, about.
  virtual std::int64_t rows_per_epoch() const = 0;
  // Returns the sequences of the first `epochs` epochs, which the learning-rate schedule follows.
  virtual std::int64_t rows_in(std::int64_t epochs) const { return epochs * rows_per_epoch(); }

  // Returns how many rows of its present length would have led to its place; nothing if only counting tells that.
  [[nodiscard]] virtual std::optional<std::int64_t> rows_to_place() const { return std::nullopt; }

  // What packing costs, a line for people; empty where it costs nothing.
  virtual std::string summary() const { return {}; }
};

// Documents joined and cut where a row ends: concatenated_rows.cpp.
std::unique_ptr<RowSource> build_concatenated_rows(FramedDocuments documents, const DataLoaderOptions& options);

// Whole documents: packed_rows.cpp. Throws UsageError if no document has a target in a row, or one is too long to split.
std::unique_ptr<RowSource> build_packed_rows(FramedDocuments documents, const DataLoaderOptions& options);

// Returns the one of these two that options.packing names.
inline std::unique_ptr<RowSource> build_rows(FramedDocuments documents, const DataLoaderOptions& options) {
  return options.packing == Packing::kConcat ? build_concatenated_rows(std::move(documents), options)
                                             : build_packed_rows(std::move(documents), options);
}

}  // namespace rhea
