#include "rhea/arrow/open_batches.h"

#include "rhea/data/readers/record_formats.h"

#include <arrow/buffer.h>
#include <arrow/io/file.h>
#include <arrow/record_batch.h>
#include <arrow/type.h>
#include <parquet/arrow/reader.h>
#include <parquet/file_reader.h>
#include <parquet/metadata.h>
#include <parquet/schema.h>

#include <algorithm>
#include <vector>

namespace rhea {
namespace {

// Presents a ParquetInput to Arrow.
class SuppliedFile final : public arrow::io::RandomAccessFile {
 public:
  explicit SuppliedFile(const ParquetInput& input) : read_(input.read), size_(static_cast<std::int64_t>(input.size)) {}

  arrow::Status Close() override { return arrow::Status::OK(); }
  bool closed() const override { return false; }
  arrow::Result<std::int64_t> GetSize() override { return size_; }
  arrow::Result<std::int64_t> Tell() const override { return position_; }

  arrow::Status Seek(std::int64_t position) override {
    if (position < 0 || position > size_) {
      return arrow::Status::IOError("byte ", position, " is outside the file");
    }
    position_ = position;
    return arrow::Status::OK();
  }

  arrow::Result<std::int64_t> Read(std::int64_t bytes, void* out) override {
    const std::int64_t count = available(bytes);
    try {
      read_(static_cast<std::uint64_t>(position_), {static_cast<char*>(out), static_cast<std::size_t>(count)});
    } catch (const std::exception& error) {
      return arrow::Status::IOError(error.what());
    }
    position_ += count;
    return count;
  }

  arrow::Result<std::shared_ptr<arrow::Buffer>> Read(std::int64_t bytes) override {
    ARROW_ASSIGN_OR_RAISE(std::shared_ptr<arrow::Buffer> buffer, arrow::AllocateBuffer(available(bytes), bounded_pool()));
    ARROW_RETURN_NOT_OK(Read(buffer->size(), buffer->mutable_data()));
    return buffer;
  }

 private:
  std::int64_t available(std::int64_t bytes) const { return std::clamp<std::int64_t>(bytes, 0, size_ - position_); }

  decltype(ParquetInput::read) read_;
  std::int64_t size_;
  std::int64_t position_ = 0;
};

std::shared_ptr<arrow::io::RandomAccessFile> open_parquet_bytes(const std::string& path, const ParquetInput* input) {
  if (input != nullptr) {
    return std::make_shared<SuppliedFile>(*input);
  }
  return require(arrow::io::ReadableFile::Open(path, bounded_pool()));
}

struct RowGroups {
  std::vector<int> numbers;
  std::int64_t skipped_rows = 0;  // at the beginning of the first
};

RowGroups row_groups_from(const parquet::FileMetaData& metadata, std::int64_t first_row) {
  RowGroups groups{.numbers = {}, .skipped_rows = first_row};
  for (int i = 0; i < metadata.num_row_groups(); ++i) {
    const std::int64_t rows = metadata.RowGroup(i)->num_rows();
    if (groups.numbers.empty() && rows > 0 && rows <= groups.skipped_rows) {
      groups.skipped_rows -= rows;
    } else {
      groups.numbers.push_back(i);
    }
  }
  return groups;
}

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
  // A batch that spans many row groups would fetch far ahead in a streamed file.
  const std::int64_t rows_of_group = metadata.num_rows() / std::max(metadata.num_row_groups(), 1);
  return std::clamp(std::min(static_cast<std::int64_t>(kBytesOfBatch / bytes_of_row), rows_of_group), std::int64_t{1}, kMostRows);
}

}  // namespace

Batches open_parquet(const std::string& path, const std::string& column, bool with_pictures, const ParquetInput* input) {
  parquet::ReaderProperties properties(bounded_pool());
  properties.enable_buffered_stream();  // else whole column chunks are read at once
  parquet::ArrowReaderProperties arrow_properties;
  arrow_properties.set_pre_buffer(false);
  arrow_properties.set_use_threads(false);
  arrow_properties.set_arrow_extensions_enabled(true);  // JSON and UUID columns of other writers than Arrow
  auto parquet_file = parquet::ParquetFileReader::Open(open_parquet_bytes(path, input), properties);
  const auto metadata = parquet_file->metadata();
  const std::shared_ptr<parquet::arrow::FileReader> file =
      require(parquet::arrow::FileReader::Make(bounded_pool(), std::move(parquet_file), arrow_properties));
  std::shared_ptr<arrow::Schema> all;
  if (const auto status = file->GetSchema(&all); !status.ok()) {
    throw std::runtime_error(status.message());
  }
  const auto leaves = leaves_of(*metadata->schema(), choose_columns(path, *all, column, with_pictures));
  file->set_batch_size(rows_of_batch(*metadata, leaves));
  const std::int64_t first_row = input == nullptr ? 0 : input->first_row(std::max<std::int64_t>(metadata->num_rows(), 0));
  const RowGroups groups = row_groups_from(*metadata, first_row);
  const std::shared_ptr<arrow::RecordBatchReader> batches = require(file->GetRecordBatchReader(groups.numbers, leaves));
  // The batches need the file's reader. The number of rows stands at the file's end.
  const auto next = [file, batches, to_skip = groups.skipped_rows,
                     rows_left =
                         metadata->num_rows() - first_row]() mutable -> arrow::Result<std::shared_ptr<arrow::RecordBatch>> {
    ARROW_ASSIGN_OR_RAISE(auto batch, batches->Next());
    if (batch != nullptr && to_skip > 0) {
      const std::int64_t skipped = std::min(to_skip, batch->num_rows());
      batch = batch->Slice(skipped);
      to_skip -= skipped;
    }
    rows_left -= batch == nullptr ? 0 : batch->num_rows();
    if (batch == nullptr && rows_left != 0) {
      return arrow::Status::IOError("the file's end says that there are ", rows_left, " rows more");
    }
    return batch;
  };
  return {batches->schema(), next, all, first_row};
}

}  // namespace rhea
