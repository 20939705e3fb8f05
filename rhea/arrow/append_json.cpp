#include "rhea/arrow/append_json.h"

#include "rhea/arrow/class_labels.h"
#include "rhea/core/json_string.h"
#include "rhea/core/json_view.h"
#include "rhea/core/text.h"

#include <arrow/array.h>
#include <arrow/extension_type.h>
#include <arrow/scalar.h>
#include <arrow/type.h>
#include <arrow/util/float16.h>
#include <arrow/util/utf8.h>
#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <stdexcept>

namespace rhea {
namespace {

template <class Array>
const Array& as(const arrow::Array& array) {
  return static_cast<const Array&>(array);
}

// With as many digits as tell the type's values apart.
template <class Float>
void append_float(Float value, std::string& json) {
  json += std::isfinite(value) ? fmt::format("{}", value) : "null";
}

void append_text(std::string_view text, std::string& json) {
  static const bool is_ready = (arrow::util::InitializeUTF8(), true);  // without it, all bytes pass for valid
  if (!is_ready || !arrow::util::ValidateUTF8(text)) {
    throw std::runtime_error("the text is not valid UTF-8");
  }
  append_json_string(text, json);
}

// Tells whether the type is that of a message, a tool or a tool call.
bool is_chat_struct(const arrow::DataType& type) {
  const auto has = [&type](std::initializer_list<std::string_view> names) {
    return std::ranges::any_of(type.fields(),
                               [names](const auto& field) { return std::ranges::count(names, field->name()) > 0; });
  };
  return (has({"role", "from"}) && has({"content", "value", "parts", "tool_calls", "function_call"})) ||
         (has({"name"}) && has({"arguments", "parameters", "input_schema", "inputSchema", "parameter_definitions"})) ||
         has({"function", "functionDeclarations", "function_declarations"});
}

template <class List>
void append_list(const arrow::Array& array, std::int64_t row, std::string& json, CellOptions options) {
  const auto& list = as<List>(array);
  if (options.nulls == NullMembers::kDropInChats && is_chat_struct(*list.value_type())) {
    options.nulls = NullMembers::kDropExceptContent;
  }
  const std::int64_t begin = list.value_offset(row), end = begin + list.value_length(row);
  json += '[';
  for (std::int64_t i = begin; i < end; ++i) {
    json += i > begin ? "," : "";
    append_json(*list.values(), i, json, options);
  }
  json += ']';
}

void append_struct(const arrow::StructArray& array, std::int64_t row, std::string& json, CellOptions options) {
  const bool keeps_content = options.nulls == NullMembers::kDropExceptContent;  // null in a message with tool calls
  if (keeps_content) {
    options.nulls = NullMembers::kDrop;
  }
  json += '{';
  for (int i = 0; i < array.num_fields(); ++i) {
    const std::string& name = array.struct_type()->field(i)->name();
    const std::size_t member = json.size();
    json += json.back() == '{' ? "" : ",";
    append_json_string(name, json);
    json += ':';
    const ClassLabels* labels = options.labels != nullptr ? options.labels->find(name) : nullptr;
    append_json(*array.field(i), row, json, {.labels = labels, .nulls = options.nulls});
    if (options.nulls == NullMembers::kDrop && json.ends_with(":null") && (!keeps_content || name != "content")) {
      json.resize(member);
    }
  }
  json += '}';
}

void append_class_name(const arrow::Array& array, std::int64_t row, const std::vector<std::string>& names, std::string& json) {
  std::string number;
  append_json(array, row, number);
  const auto index = parse_number<std::size_t>(number);
  if (!index) {  // negative: unlabeled
    json += "null";
    return;
  }
  if (*index >= names.size()) {
    throw std::runtime_error(fmt::format("the label is {}, but its ClassLabel has only {} names", number, names.size()));
  }
  append_json_string(names[*index], json);
}

// Parses the text, so that a corrupt cell cannot change the structure of its record.
void append_json_cell(const arrow::Array& storage, std::int64_t row, std::string& json) {
  const std::string place = "a cell of the type JSON";
  std::string quoted;
  append_json(storage, row, quoted);
  JsonParser parser;
  std::string text(parser.parse(place, quoted).string());
  json += parser.parse(place, text).to_json();
}

void append_uuid(std::string_view bytes, std::string& json) {
  json += '"';
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    const bool starts_group = i == 4 || i == 6 || i == 8 || i == 10;
    json += fmt::format("{}{:02x}", starts_group ? "-" : "", static_cast<unsigned char>(bytes[i]));
  }
  json += '"';
}

void append_extension(const arrow::ExtensionArray& array, std::int64_t row, std::string& json, CellOptions options) {
  const std::string name = array.extension_type()->extension_name();
  const arrow::Array& storage = *array.storage();
  if (name == "arrow.json") {
    append_json_cell(storage, row, json);
  } else if (name == "arrow.uuid") {
    append_uuid(as<arrow::FixedSizeBinaryArray>(storage).GetView(row), json);
  } else if (name == "arrow.bool8") {
    json += as<arrow::Int8Array>(storage).Value(row) != 0 ? "true" : "false";
  } else {
    append_json(storage, row, json, options);
  }
}

bool is_text(arrow::Type::type type) {
  return type == arrow::Type::STRING || type == arrow::Type::LARGE_STRING || type == arrow::Type::STRING_VIEW;
}

void append_map(const arrow::MapArray& array, std::int64_t row, std::string& json, CellOptions options) {
  const std::int64_t begin = array.value_offset(row), end = begin + array.value_length(row);
  const bool by_name = is_text(array.map_type()->key_type()->id());
  json += by_name ? '{' : '[';
  for (std::int64_t i = begin; i < end; ++i) {
    json += i > begin ? "," : "";
    json += by_name ? "" : "[";
    append_json(*array.keys(), i, json, options);
    json += by_name ? ':' : ',';
    append_json(*array.items(), i, json, options);
    json += by_name ? "" : "]";
  }
  json += by_name ? '}' : ']';
}

std::string printed(const arrow::Array& array, std::int64_t row) {
  const auto scalar = array.GetScalar(row);
  if (!scalar.ok()) {
    throw std::runtime_error(scalar.status().message());
  }
  std::string text = (*scalar)->ToString();
  if (text.starts_with('<')) {  // "<value out of range: 99999999999>"
    throw std::runtime_error(fmt::format("not a valid {}: {}", array.type()->ToString(), text));
  }
  return text;
}

void append_timestamp(const arrow::Array& array, std::int64_t row, std::string& json) {
  std::string text = printed(array, row);
  if (const std::size_t space = text.find(' '); space != std::string::npos) {
    text[space] = 'T';
  }
  append_json_string(text, json);
}

void append_duration(const arrow::DurationArray& array, std::int64_t row, std::string& json) {
  const std::int64_t value = array.Value(row);
  const int digits = 3 * static_cast<int>(static_cast<const arrow::DurationType&>(*array.type()).unit());  // of the fraction
  std::string text = std::to_string(value < 0 ? 0 - static_cast<std::uint64_t>(value) : static_cast<std::uint64_t>(value));
  if (digits > 0) {
    const std::size_t places = static_cast<std::size_t>(digits);
    text.insert(0, text.size() > places ? 0 : places + 1 - text.size(), '0');
    text.insert(text.size() - places, ".");
  }
  json += fmt::format("\"{}PT{}S\"", value < 0 ? "-" : "", text);
}

}  // namespace

bool has_json_form(const arrow::DataType& type) {
  using arrow::Type;
  switch (type.id()) {
    case Type::BINARY:
    case Type::LARGE_BINARY:
    case Type::BINARY_VIEW:
    case Type::FIXED_SIZE_BINARY:
    case Type::SPARSE_UNION:
    case Type::DENSE_UNION:
    case Type::RUN_END_ENCODED: return false;
    case Type::DICTIONARY: return has_json_form(*static_cast<const arrow::DictionaryType&>(type).value_type());
    case Type::EXTENSION: {
      const auto& extension = static_cast<const arrow::ExtensionType&>(type);
      return extension.extension_name() == "arrow.uuid" || has_json_form(*extension.storage_type());
    }
    default:
      return std::all_of(type.fields().begin(), type.fields().end(),
                         [](const auto& field) { return has_json_form(*field->type()); });
  }
}

void append_json(const arrow::Array& array, std::int64_t row, std::string& json, CellOptions options) {
  using arrow::Type;
  if (json.size() > kMostJsonBytes) {
    throw std::runtime_error(fmt::format("the row takes more than {} GiB as JSON", kMostJsonBytes >> 30));
  }
  if (array.IsNull(row)) {
    json += "null";
    return;
  }
  if (options.labels != nullptr && !options.labels->names.empty() && arrow::is_integer(array.type_id())) {
    append_class_name(array, row, options.labels->names, json);
    return;
  }
  switch (array.type_id()) {
    case Type::NA: json += "null"; return;
    case Type::BOOL: json += as<arrow::BooleanArray>(array).Value(row) ? "true" : "false"; return;
    case Type::INT8: json += std::to_string(as<arrow::Int8Array>(array).Value(row)); return;
    case Type::INT16: json += std::to_string(as<arrow::Int16Array>(array).Value(row)); return;
    case Type::INT32: json += std::to_string(as<arrow::Int32Array>(array).Value(row)); return;
    case Type::INT64: json += std::to_string(as<arrow::Int64Array>(array).Value(row)); return;
    case Type::UINT8: json += std::to_string(as<arrow::UInt8Array>(array).Value(row)); return;
    case Type::UINT16: json += std::to_string(as<arrow::UInt16Array>(array).Value(row)); return;
    case Type::UINT32: json += std::to_string(as<arrow::UInt32Array>(array).Value(row)); return;
    case Type::UINT64: json += std::to_string(as<arrow::UInt64Array>(array).Value(row)); return;
    case Type::HALF_FLOAT:
      append_float(arrow::util::Float16::FromBits(as<arrow::HalfFloatArray>(array).Value(row)).ToFloat(), json);
      return;
    case Type::FLOAT: append_float(as<arrow::FloatArray>(array).Value(row), json); return;
    case Type::DOUBLE: append_float(as<arrow::DoubleArray>(array).Value(row), json); return;
    case Type::STRING: append_text(as<arrow::StringArray>(array).GetView(row), json); return;
    case Type::LARGE_STRING: append_text(as<arrow::LargeStringArray>(array).GetView(row), json); return;
    case Type::STRING_VIEW: append_text(as<arrow::StringViewArray>(array).GetView(row), json); return;
    case Type::LIST: append_list<arrow::ListArray>(array, row, json, options); return;
    case Type::LARGE_LIST: append_list<arrow::LargeListArray>(array, row, json, options); return;
    case Type::LIST_VIEW: append_list<arrow::ListViewArray>(array, row, json, options); return;
    case Type::LARGE_LIST_VIEW: append_list<arrow::LargeListViewArray>(array, row, json, options); return;
    case Type::FIXED_SIZE_LIST: append_list<arrow::FixedSizeListArray>(array, row, json, options); return;
    case Type::STRUCT: append_struct(as<arrow::StructArray>(array), row, json, options); return;
    case Type::MAP: append_map(as<arrow::MapArray>(array), row, json, options); return;
    case Type::DICTIONARY: {
      const auto& coded = as<arrow::DictionaryArray>(array);
      append_json(*coded.dictionary(), coded.GetValueIndex(row), json, options);
      return;
    }
    case Type::EXTENSION: append_extension(as<arrow::ExtensionArray>(array), row, json, options); return;
    case Type::TIMESTAMP: append_timestamp(array, row, json); return;
    case Type::DURATION: append_duration(as<arrow::DurationArray>(array), row, json); return;
    default: append_json_string(printed(array, row), json);  // dates, times, decimals and intervals
  }
}

}  // namespace rhea
