#include "rhea/arrow/open_batches.h"

#include <arrow/io/file.h>
#include <arrow/record_batch.h>
#include <arrow/type.h>
#include <parquet/arrow/reader.h>
#include <parquet/file_reader.h>
#include <parquet/metadata.h>
#include <parquet/schema.h>

#include <algorithm>
#include <numeric>
#include <vector>

namespace rhea {
namespace {

// Nested columns are stored as several leaves.
std::vector<int> leaves_of(const parquet::SchemaDescriptor& schema, const std::vector<int>& columns) {
  std::vector<int> leaves;
  for (int leaf = 0; leaf < schema.num_columns(); ++leaf) {
    const int root = schema.group_node()->FieldIndex(*schema.GetColumnRoot(leaf));
    if (std::find(columns.begin(), columns.end(), root) != columns.end()) {
      leaves.push_back(leaf);
    }
  }
  return leaves;
}

// As many rows as have some MiB on average: documents may be a line or a book.
std::int64_t rows_of_batch(const parquet::FileMetaData& metadata, const std::vector<int>& leaves) {
  constexpr std::int64_t kBytesOfBatch = std::int64_t{8} << 20, kMostRows = 1024;
  double bytes_of_row = 1;
  for (int i = 0; i < metadata.num_row_groups(); ++i) {
    const auto group = metadata.RowGroup(i);
    double bytes = 0;
    for (const int leaf : leaves) {
      bytes += static_cast<double>(group->ColumnChunk(leaf)->total_uncompressed_size());
    }
    bytes_of_row = std::max(bytes_of_row, bytes / std::max(1.0, static_cast<double>(group->num_rows())));
  }
  return std::clamp(static_cast<std::int64_t>(kBytesOfBatch / bytes_of_row), std::int64_t{1}, kMostRows);
}

}  // namespace

Batches open_parquet(const std::string& path, const std::string& column) {
  parquet::ReaderProperties properties(bounded_pool());
  properties.enable_buffered_stream();  // else whole column chunks are read at once
  parquet::ArrowReaderProperties arrow_properties;
  arrow_properties.set_pre_buffer(false);
  arrow_properties.set_use_threads(false);
  auto parquet_file = parquet::ParquetFileReader::Open(require(arrow::io::ReadableFile::Open(path, bounded_pool())), properties);
  const auto metadata = parquet_file->metadata();
  const std::shared_ptr<parquet::arrow::FileReader> file =
      require(parquet::arrow::FileReader::Make(bounded_pool(), std::move(parquet_file), arrow_properties));
  std::shared_ptr<arrow::Schema> all;
  if (const auto status = file->GetSchema(&all); !status.ok()) {
    throw std::runtime_error(status.message());
  }
  const auto leaves = leaves_of(*metadata->schema(), choose_columns(path, *all, column));
  file->set_batch_size(rows_of_batch(*metadata, leaves));
  std::vector<int> row_groups(static_cast<std::size_t>(metadata->num_row_groups()));
  std::iota(row_groups.begin(), row_groups.end(), 0);
  const std::shared_ptr<arrow::RecordBatchReader> batches = require(file->GetRecordBatchReader(row_groups, leaves));
  // The batches need the file's reader. The number of rows stands at the file's end.
  return {batches->schema(),
          [file, batches, rows_left = metadata->num_rows()]() mutable -> arrow::Result<std::shared_ptr<arrow::RecordBatch>> {
            ARROW_ASSIGN_OR_RAISE(auto batch, batches->Next());
            rows_left -= batch == nullptr ? 0 : batch->num_rows();
            if (batch == nullptr && rows_left != 0) {
              return arrow::Status::IOError("the file's end says that there are ", rows_left, " rows more");
            }
            return batch;
          },
          all->field_names()};
}

}  // namespace rhea
