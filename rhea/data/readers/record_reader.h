// The rows of a file with named fields, each as the text of one JSON object.
//
//   const auto records = open_records(file);
//   for (std::string json; records->next(json);) ...  // on failure: fail("{}: ...", records->place())
//
// Memory: what the file's own unit takes (a line of JSONL, an element of a JSON array, a field of CSV, each at most 1 GiB; some
// MiB of rows of Parquet; a batch of Arrow). One thread at a time.
#pragma once

#include "rhea/config/read_options.h"
#include "rhea/core/error.h"
#include "rhea/data/files/find_sources.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace rhea {

// A Parquet or Arrow file lacks the column that is wanted.
class MissingColumn : public InputError {
 public:
  MissingColumn(const std::string& message, std::vector<std::string> columns)
      : InputError(message), columns_(std::move(columns)) {}
  const std::vector<std::string>& columns() const { return columns_; }  // of the file

 private:
  std::vector<std::string> columns_;
};

class RecordReader {
 public:
  virtual ~RecordReader() = default;

  // Replaces `json` with the next row; false when there is none. Text from a JSON file is not checked: whoever parses it says
  // what is wrong. Throws Error naming file and place if the file itself is broken.
  virtual bool next(std::string& json) = 0;

  // Of the row that next() returned last, for the beginning of messages: "data.jsonl:12", "data.json: element 12".
  virtual std::string place() const = 0;

  // Returns what was skipped so far.
  virtual std::vector<std::string> warnings() const { return {}; }

  // For Parquet and Arrow, next() writes the names of class labels, and leaves out the nulls with which Arrow pads messages and
  // tools. Returns the last row, which is `json`, without these conversions.
  [[nodiscard]] virtual std::string stored(const std::string& json) const { return json; }
  // Returns the columns that have no form in JSON, and are left out.
  [[nodiscard]] virtual std::vector<std::string> binary_columns() const { return {}; }
};

// The file's kind must be one of rows: is_records(file.kind). Of Parquet and Arrow files, which store columns apart, only
// `column` is read if it is named (MissingColumn if it is not there), else all whose values have a form in JSON.
std::unique_ptr<RecordReader> open_records(const SourceFile& file, const std::string& column = {}, const ReadOptions& rules = {});

}  // namespace rhea
