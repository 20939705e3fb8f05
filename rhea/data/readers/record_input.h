// The readers of records, for files whose bytes the caller supplies.
#pragma once

#include "rhea/data/files/byte_stream.h"
#include "rhea/data/readers/document_reader.h"
#include "rhea/data/readers/record_reader.h"
#include "rhea/data/readers/tables/table_reader.h"

#include <functional>

namespace rhea {

// Reads JSON, CSV or TSV from the file's bytes as they are stored.
std::unique_ptr<RecordReader> open_stored_records(const SourceFile& file, std::unique_ptr<ByteStream> stored,
                                                  const TableOptions& options = {});

// Returns the columns that the options and their format name.
TableOptions table_options_of(const SourceOptions& options);

struct ParquetInput {
  std::uint64_t size = 0;
  std::function<void(std::uint64_t offset, std::span<char> out)> read;  // fills `out`, which ends within the file
  std::function<std::int64_t(std::int64_t num_rows)> first_row;         // called once, while opening
};

// Reads the footer, and then one column's pages as they are needed, from the row group of the first row on.
std::unique_ptr<RecordReader> open_parquet_records(const SourceFile& file, const std::string& column, const ParquetInput& input,
                                                   const ReadOptions& rules);

using OpenRecords = std::function<std::unique_ptr<RecordReader>(const std::string& column)>;

// Calls `open` in place of open_records(), before it returns.
std::unique_ptr<DocumentReader> open_text_field(const SourceFile& file, const SourceOptions& options, const ReadOptions& rules,
                                                const OpenRecords& open);

}  // namespace rhea
