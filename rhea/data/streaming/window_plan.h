// Cuts one epoch of a stream into windows, from the sizes of its files alone. Saved positions depend on every rule here.
//
// The first window is small, and each is twice as large as the one before, up to a limit. A few lanes take turns to fill it. Each
// adds the next slice of its file, or takes the next file of the epoch's order. So a window mixes several files, however large.
#pragma once

#include "rhea/data/loader/shuffle.h"
#include "rhea/data/streaming/file_stream.h"

#include <deque>

namespace rhea {

class WindowPlan {
 public:
  // Without a key, one lane takes the files in order. The stream must outlive the plan.
  WindowPlan(const FileStream& stream, std::optional<std::uint64_t> shuffle_key);

  // Returns null after the last window. Plans only as far as it is asked: a corpus may have millions of windows.
  const StreamWindow* find(std::size_t number);

 private:
  [[nodiscard]] bool has_more() const;
  StreamWindow next_window();
  FileSlice next_slice(std::uint64_t window_bytes);

  const FileStream* stream_;
  Permutation order_;
  std::int64_t files_taken_ = 0;
  std::uint64_t bytes_left_ = 0;
  std::deque<std::optional<FileSlice>> lanes_;  // the rest of each lane's file; the front has the turn
  std::deque<StreamWindow> windows_;
};

}  // namespace rhea
