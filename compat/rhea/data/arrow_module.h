// Deprecated header. compat/README.md names its replacement.
#pragma once

#include "rhea/core/error.h"
#include "rhea/data/readers/record_formats.h"

#include <concepts>
#include <span>

namespace rhea {

// A template, so that {} selects the current overload.
[[deprecated("pass one column name, or an empty one for all columns")]]
std::unique_ptr<RecordReader> open_arrow_records(const SourceFile& file,
                                                 const std::convertible_to<std::span<const std::string>> auto& columns) {
  if (std::size(columns) > 1) {
    fail_usage("open_arrow_records: pass one column name, or an empty one for all columns");
  }
  return open_arrow_records(file, std::empty(columns) ? std::string() : columns[0]);
}

}  // namespace rhea
