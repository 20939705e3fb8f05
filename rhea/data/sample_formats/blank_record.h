#pragma once

#include "rhea/core/json_view.h"

#include <algorithm>

namespace rhea {

// Tells whether the record is what `rhea predict` writes for a blank row: nulls, and perhaps its note.
inline bool is_blank_record(const JsonView& record) {
  if (!record.is_object()) {
    return false;
  }
  const auto fields = record.fields();
  const auto is_blank = [](const auto& field) { return field.second.is_null() || field.first == "prediction_note"; };
  return !fields.empty() && std::ranges::all_of(fields, is_blank);
}

}  // namespace rhea
