// Columns of datasets' feature Image, whose cells are {bytes, path}, of plain bytes, and of lists of those.
#pragma once

#include <arrow/type_fwd.h>

#include <cstdint>
#include <string>

namespace rhea {

bool is_picture_type(const arrow::DataType& type);

// Writes each picture as a data URL, or as its path if it has no bytes.
void append_picture_cell(const arrow::Array& array, std::int64_t row, std::string& json);

}  // namespace rhea
