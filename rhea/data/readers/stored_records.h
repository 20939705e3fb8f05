// Records of Parquet and Arrow files as they are stored, for code that computes with class numbers: `choices[label]`.
#pragma once

#include "rhea/core/json_view.h"
#include "rhea/data/readers/record_reader.h"

#include <functional>
#include <span>

namespace rhea {

// next() writes the names of class labels, and leaves out the nulls with which Arrow pads messages and tools.
class ArrowRecordReader : public RecordReader {
 public:
  // Returns the last record without these conversions.
  [[nodiscard]] virtual std::string stored() const = 0;
  // Returns the columns that have no form in JSON, and are left out.
  [[nodiscard]] virtual std::vector<std::string> binary_columns() const = 0;
};

// Returns the stored form of `json`, which must be the reader's last record.
inline std::string stored_record(const RecordReader& reader, const std::string& json) {
  const auto* arrow = dynamic_cast<const ArrowRecordReader*>(&reader);
  return arrow != nullptr ? arrow->stored() : json;
}

// Does what visit_records() does, with stored records.
void visit_stored_records(std::span<const SourceFile> files, const std::function<bool(const JsonView&)>& visit);

}  // namespace rhea
