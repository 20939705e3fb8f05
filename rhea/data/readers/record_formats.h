// The formats of files of rows, one function each: open_records() chooses.
#pragma once

#include "rhea/data/files/byte_stream.h"
#include "rhea/data/files/input_buffer.h"
#include "rhea/data/readers/document_reader.h"
#include "rhea/data/readers/record_reader.h"
#include "rhea/data/readers/tables/table_reader.h"

#include <functional>
#include <memory>
#include <string>

namespace rhea {

// CSV and TSV (RFC 4180): each row is an object of strings, named by the header line. `separator` is the one
// to expect; others are detected. See tables/table_reader.h for headers and errors.
std::unique_ptr<RecordReader> open_csv(const std::string& path, InputBuffer input, char separator, const TableOptions& options,
                                       std::size_t largest_row = std::size_t{1} << 30);

// Reads one sheet of a workbook like a CSV file. An empty `sheet` means the only one with data, or with known columns.
std::unique_ptr<RecordReader> open_xlsx(const std::string& path, const std::string& sheet, const TableOptions& options);

// Throws Error at the first record that is not UTF-8.
std::unique_ptr<RecordReader> only_utf8(std::unique_ptr<RecordReader> records);

// JSONL, whose lines come as they are, without the blank ones; indented objects, one after the other; or one array of objects.
std::unique_ptr<RecordReader> open_json(std::string path, InputBuffer input);

// Reads what other programs write as records: Python's NaN is null, and a list of messages is {"messages": LIST}. With
// `may_be_wrapped`, a single object such as {"version": 1, "data": [...]} stands for the records in its array.
std::unique_ptr<RecordReader> with_json_variants(std::unique_ptr<RecordReader> records, bool may_be_wrapped);

// A reader that changes or leaves out the records of another.
class RecordFilter : public RecordReader {
 public:
  explicit RecordFilter(std::unique_ptr<RecordReader> records) : records_(std::move(records)) {}

  [[nodiscard]] std::string place() const override { return records_->place(); }
  [[nodiscard]] std::vector<std::string> warnings() const override { return records_->warnings(); }
  [[nodiscard]] std::string stored(const std::string& json) const override { return records_->stored(json); }
  [[nodiscard]] std::vector<std::string> binary_columns() const override { return records_->binary_columns(); }

 protected:
  [[nodiscard]] RecordReader& source() const { return *records_; }

 private:
  std::unique_ptr<RecordReader> records_;
};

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

// Reads a Parquet or Arrow file. With `input`, it reads Parquet's footer from there, and then one column's pages as they are
// needed, from the row group of the first row on.
std::unique_ptr<RecordReader> open_in_arrow_module(const SourceFile& file, const std::string& column, const ParquetInput* input,
                                                   const ReadOptions& rules);

using OpenRecords = std::function<std::unique_ptr<RecordReader>(const std::string& column)>;

// The documents of a file of records. Calls `open` for those, before it returns.
std::unique_ptr<DocumentReader> open_text_field(const SourceFile& file, const SourceOptions& options, const ReadOptions& rules,
                                                const OpenRecords& open);

}  // namespace rhea
