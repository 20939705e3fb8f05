// Where a run stands in the endless stream of rows: saved with a checkpoint, so that it continues there at once.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

// The rows that an earlier stage has taken from a shuffled epoch, under another length or seed.
struct ServedRows {
  std::int64_t seq_len = 0;
  std::optional<std::uint64_t> seed = {};  // of their order; none: that of the source
  std::int64_t rows = 0;
  bool operator==(const ServedRows&) const = default;
};

// The next row of one corpus.
struct RowPlace {
  std::int64_t epoch = 0;
  std::int64_t document = 0;  // index in the epoch's order; of packed rows: of the window's first document or piece
  std::int64_t token = 0;     // in that document, BOS and EOS counted; of packed rows: the row in the window
  std::int64_t served = 0;    // rows since then, in shuffled order; of packed rows in pieces: since the epoch began
  std::int64_t rows = 0;      // that the corpus has given so far
  std::int64_t window = 0;    // of a stream, in its epoch; document, token and served count within it

  std::vector<ServedRows> earlier = {};  // oldest first; `served` counts the rows of what these have left
  bool operator==(const RowPlace&) const = default;
};

// A dataset at the beginning of a stage (stages.h).
struct StagedDataset {
  std::string description = {};  // of its content, and of how it is read
  std::uint64_t document_seed = 0;
  std::uint64_t row_seed = 0;
  std::int64_t seq_len = 0;
  std::int64_t first_epoch = 0;  // from which DataLoaderOptions::epochs counts
  RowPlace place = {};
  bool operator==(const StagedDataset&) const = default;
};

struct DataStage {
  std::vector<StagedDataset> datasets = {};  // those of the loader, then those that only earlier stages have read
  std::int64_t first_row = 0;                // as DataPosition::rows
  bool operator==(const DataStage&) const = default;
};

struct DataPosition {
  std::vector<RowPlace> corpora = {};                 // the place in each; none at the very beginning
  std::int64_t seq_len = 0;                           // of these rows; 0 in checkpoints from before rows were shuffled
  std::int64_t rows = 0;                              // so far, of all ranks together
  std::string stream = {};                            // what the rows depend on: data, seed, framing; empty at the very beginning
  std::map<std::string, std::string> revisions = {};  // of each streamed path on the hub, and of the weight normalization
  std::string files_read = {};  // of a stream: as `stream`, but without the contents of files that training has not reached
  DataStage stage = {};         // has no datasets in the first stage
};

std::string to_json(const DataPosition& position);
// Throws Error saying what is wrong with the text.
DataPosition data_position_from_json(std::string_view json);

}  // namespace rhea
