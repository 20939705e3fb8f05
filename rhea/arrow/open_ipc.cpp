#include "rhea/arrow/open_batches.h"

#include <arrow/buffer.h>
#include <arrow/io/file.h>
#include <arrow/ipc/reader.h>
#include <arrow/record_batch.h>
#include <arrow/type.h>

namespace rhea {
namespace {

using MappedFile = std::shared_ptr<arrow::io::MemoryMappedFile>;

using Batch = arrow::Result<std::shared_ptr<arrow::RecordBatch>>;

// The form with an index, whose batches come in its order.
Batches indexed_batches(const MappedFile& file, const arrow::ipc::IpcReadOptions& options) {
  const auto reader = require(arrow::ipc::RecordBatchFileReader::Open(file, options));
  return {reader->schema(), [reader, next = 0]() mutable -> Batch {
            return next == reader->num_record_batches() ? Batch(nullptr) : reader->ReadRecordBatch(next++);
          }};
}

// The form without. Writers close it with a mark, which Arrow's reader does not ask for: a file that was cut between two batches
// would pass for a whole one, and so would the first of two that were joined.
Batches streamed_batches(const MappedFile& file, const arrow::ipc::IpcReadOptions& options) {
  const auto reader = require(arrow::ipc::RecordBatchStreamReader::Open(file, options));
  return {reader->schema(), [reader, file]() -> Batch {
            ARROW_ASSIGN_OR_RAISE(const std::int64_t before, file->Tell());
            ARROW_ASSIGN_OR_RAISE(auto batch, reader->Next());
            ARROW_ASSIGN_OR_RAISE(const std::int64_t after, file->Tell());
            ARROW_ASSIGN_OR_RAISE(const std::int64_t size, file->GetSize());
            if (batch == nullptr && after == before) {
              return arrow::Status::IOError("the mark of its end is missing: it was cut, or never closed");
            }
            if (batch == nullptr && after < size) {
              return arrow::Status::IOError("there are ", size - after, " bytes after the mark of its end");
            }
            return batch;
          }};
}

}  // namespace

// The form with an index begins with ARROW1, the other one with its schema.
Batches open_ipc(const std::string& path, const std::string& column, bool with_pictures) {
  const MappedFile file = require(arrow::io::MemoryMappedFile::Open(path, arrow::io::FileMode::READ));
  const auto open = require(file->ReadAt(0, 6))->ToString() == "ARROW1" ? indexed_batches : streamed_batches;
  auto options = arrow::ipc::IpcReadOptions::Defaults();
  options.memory_pool = bounded_pool();
  options.use_threads = false;
  const auto all = open(file, options).schema;
  options.included_fields = choose_columns(path, *all, column, with_pictures);
  if (const auto status = file->Seek(0); !status.ok()) {
    throw std::runtime_error(status.message());
  }
  Batches batches = open(file, options);
  batches.full_schema = all;
  return batches;
}

}  // namespace rhea
