// The formats of files of rows, one function each: open_records() chooses.
#pragma once

#include "rhea/data/files/input_buffer.h"
#include "rhea/data/readers/tables/table_reader.h"

#include <memory>
#include <string>

namespace rhea {

// CSV and TSV (RFC 4180): each row is an object of strings, named by the header line. `separator` is the one
// to expect; others are detected. See tables/table_reader.h for headers and errors.
std::unique_ptr<RecordReader> open_csv(std::string path, InputBuffer input, char separator, const TableOptions& options,
                                       std::size_t largest_row = std::size_t{1} << 30);

// Reads one sheet of a workbook like a CSV file. An empty `sheet` means the only one with data, or with known columns.
std::unique_ptr<RecordReader> open_xlsx(const std::string& path, const std::string& sheet, const TableOptions& options);

// Throws Error at the first record that is not UTF-8.
std::unique_ptr<RecordReader> only_utf8(std::unique_ptr<RecordReader> records);

// JSONL, whose lines come as they are, without the blank ones; indented objects, one after the other; or one array of objects.
std::unique_ptr<RecordReader> open_json(std::string path, InputBuffer input, bool may_be_array);

// Reads what other programs write as records: Python's NaN is null, and a list of messages is {"messages": LIST}. With
// `may_be_wrapped`, a single object such as {"version": 1, "data": [...]} stands for the records in its array.
std::unique_ptr<RecordReader> with_json_variants(std::unique_ptr<RecordReader> records, bool may_be_wrapped);

// Parquet and Arrow, read by librhea_arrow.so (rhea/arrow), which is loaded for the first such file. It lies beside the program,
// in ../lib of it, or beside librhea.so, and is built where the pyarrow wheel is (tools/setup.sh). `column` as in open_records().
std::unique_ptr<RecordReader> open_arrow_records(const SourceFile& file, const std::string& column, const ReadOptions& rules);

}  // namespace rhea
