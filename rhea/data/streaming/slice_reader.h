// Reads the documents of a large file slice by slice, from the disk or the hub. Each record belongs to exactly one slice:
//
//   Parquet          a slice has the same fraction of the rows as of the bytes. Reading starts at its first row's row group
//   JSON, CSV, TSV   a slice has the records that its bytes complete. Reading starts at the beginning of the file
#pragma once

#include "rhea/data/readers/document_reader.h"
#include "rhea/data/streaming/file_stream.h"

#include <atomic>
#include <stop_token>

namespace rhea {

// Connects the work on a window with the thread that waits for it.
struct WindowWork {
  std::stop_source stop;
  std::atomic<bool> is_urgent = false;        // training waits, so all cores may tokenize
  std::atomic<bool> has_begun = false;        // in this process
  std::atomic<std::uint64_t> bytes_read = 0;  // of slices
  std::atomic<std::int64_t> documents = 0;

  void throw_if_stopped() const;
};

class SliceReader : public DocumentReader {
 public:
  // Tells whether select() can reach the slice of this file, at no more cost than a new reader.
  [[nodiscard]] virtual bool can_reach(const FileSlice& slice) const = 0;
  // Makes next() return the documents of this slice. `work` must outlive these calls.
  virtual void select(const FileSlice& slice, WindowWork& work) = 0;
};

// The stream must outlive the reader. A reader that has thrown cannot continue.
std::unique_ptr<SliceReader> open_slice_reader(const FileStream& stream, std::size_t file);

}  // namespace rhea
