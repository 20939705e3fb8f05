// Where a run stands in the endless stream of rows: saved with a checkpoint, so that it continues there at once.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

// The next row of one corpus.
struct RowPlace {
  std::int64_t epoch = 0;
  std::int64_t document = 0;  // index in the epoch's order; of packed rows: of the window's first document or piece
  std::int64_t token = 0;     // in that document, BOS and EOS counted; of packed rows: the row in the window
  std::int64_t served = 0;    // rows since then, in shuffled order; of packed rows in pieces: since the epoch began
  std::int64_t rows = 0;      // that the corpus has given so far
  std::int64_t window = 0;    // of a stream, in its epoch; document, token and served count within it
};

struct DataPosition {
  std::vector<RowPlace> corpora = {};                 // the place in each; none at the very beginning
  std::int64_t seq_len = 0;                           // of these rows; 0 in checkpoints from before rows were shuffled
  std::int64_t rows = 0;                              // so far, of all ranks together
  std::string stream = {};                            // what the rows depend on: data, seed, framing; empty at the very beginning
  std::map<std::string, std::string> revisions = {};  // of each streamed path on the hub, and of the weight normalization
  std::string files_read = {};  // of a stream: as `stream`, but without the contents of files that training has not reached
};

std::string to_json(const DataPosition& position);
// Throws Error saying what is wrong with the text.
DataPosition data_position_from_json(std::string_view json);

}  // namespace rhea
