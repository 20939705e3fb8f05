// Parquet and Arrow IPC files as sequences of record batches, read on demand.
#pragma once

#include <arrow/memory_pool.h>
#include <arrow/result.h>
#include <arrow/type_fwd.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

namespace rhea {

struct ParquetInput;

struct Batches {
  std::shared_ptr<arrow::Schema> schema;
  std::function<arrow::Result<std::shared_ptr<arrow::RecordBatch>>()> next;  // null at the end
  std::shared_ptr<arrow::Schema> full_schema = {};                           // with unread columns, and metadata
  std::int64_t rows_before = 0;                                              // the first batch
};

// With one column, or if none is named all that have a form in JSON. They throw Error for a missing column, other std::exceptions
// (Arrow's own among them) for a broken file.
//
// Parquet: some MiB of rows at a time, through small buffers. IPC, in both its forms: the file's own batches, mapped (or in
// memory where they are compressed).
Batches open_parquet(const std::string& path, const std::string& column, bool with_pictures,
                     const ParquetInput* input);  // null: from the disk
Batches open_ipc(const std::string& path, const std::string& column, bool with_pictures);

// The number of the wanted column; if none is named, of all that have a form in JSON (append_json.h): pictures beside a text are
// left out. Throws Error naming the file's columns if it is missing, has no form in JSON, or shares its name with another, and if
// none is left.
std::vector<int> choose_columns(const std::string& path, const arrow::Schema& schema, const std::string& wanted,
                                bool with_pictures);

// Whether all offsets, lengths and codes of the columns are inside their buffers, so that cells can be read without checks. Text
// is not checked for UTF-8: whoever reads a cell can say in which row it is wrong.
arrow::Status check_structure(const arrow::RecordBatch& batch);

// What Arrow takes its memory from: at most 4 GiB, because a few bytes of a file can ask for any amount.
inline arrow::MemoryPool* bounded_pool() {
  static arrow::CappedMemoryPool pool(arrow::default_memory_pool(), std::int64_t{4} << 30);
  return &pool;
}

// The value, or the Status as an exception.
template <class T>
T require(arrow::Result<T> result) {
  if (!result.ok()) {
    const arrow::Status& status = result.status();
    throw std::runtime_error(status.detail() ? status.ToString() : status.message());  // the detail has the errno
  }
  return std::move(result).ValueUnsafe();
}

}  // namespace rhea
