#include "rhea/arrow/picture_cells.h"

#include "rhea/arrow/append_json.h"
#include "rhea/core/pictures/data_url.h"

#include <arrow/array.h>
#include <arrow/type.h>

namespace rhea {
namespace {

void append_picture_list(const arrow::Array& pictures, std::string& json) {
  json += '[';
  for (std::int64_t i = 0; i < pictures.length(); ++i) {
    json += i > 0 ? "," : "";
    append_picture_cell(pictures, i, json);
  }
  json += ']';
}

void append_picture_struct(const arrow::StructArray& pictures, std::int64_t row, std::string& json) {
  const auto bytes = pictures.GetFieldByName("bytes");
  const auto path = pictures.GetFieldByName("path");
  if (bytes->IsNull(row) && path != nullptr) {
    append_json(*path, row, json);
  } else {
    append_picture_cell(*bytes, row, json);
  }
}

}  // namespace

bool is_picture_type(const arrow::DataType& type) {
  if (type.id() == arrow::Type::LIST || type.id() == arrow::Type::LARGE_LIST) {
    return is_picture_type(*type.field(0)->type());
  }
  if (type.id() == arrow::Type::STRUCT) {
    const auto bytes = static_cast<const arrow::StructType&>(type).GetFieldByName("bytes");
    return bytes != nullptr && is_picture_type(*bytes->type());
  }
  return type.id() == arrow::Type::BINARY || type.id() == arrow::Type::LARGE_BINARY;
}

void append_picture_cell(const arrow::Array& array, std::int64_t row, std::string& json) {
  const auto append_bytes = [&json](std::string_view bytes) { json += '"' + data_url_of("image/*", bytes) + '"'; };
  switch (array.IsNull(row) ? arrow::Type::NA : array.type_id()) {
    case arrow::Type::LIST: return append_picture_list(*static_cast<const arrow::ListArray&>(array).value_slice(row), json);
    case arrow::Type::LARGE_LIST:
      return append_picture_list(*static_cast<const arrow::LargeListArray&>(array).value_slice(row), json);
    case arrow::Type::STRUCT: return append_picture_struct(static_cast<const arrow::StructArray&>(array), row, json);
    case arrow::Type::BINARY: return append_bytes(static_cast<const arrow::BinaryArray&>(array).GetView(row));
    case arrow::Type::LARGE_BINARY: return append_bytes(static_cast<const arrow::LargeBinaryArray&>(array).GetView(row));
    default: json += "null";
  }
}

}  // namespace rhea
