#include "rhea/arrow/open_batches.h"
#include "rhea/arrow/picture_cells.h"

#include "rhea/arrow/append_json.h"
#include "rhea/core/error.h"
#include "rhea/data/readers/record_reader.h"

#include <arrow/type.h>
#include <fmt/ranges.h>

namespace rhea {
namespace {

// "text" (string), "picture" (binary)
std::string list_of(const arrow::Schema& schema) {
  std::vector<std::string> columns;
  for (const auto& field : schema.fields()) {
    columns.push_back(fmt::format("\"{}\" ({})", field->name(), field->type()->ToString()));
  }
  return columns.empty() ? "none" : fmt::format("{}", fmt::join(columns, ", "));
}

}  // namespace

std::vector<int> choose_columns(const std::string& path, const arrow::Schema& schema, const std::string& wanted,
                                bool with_pictures) {
  std::vector<int> chosen;
  for (int i = 0; i < schema.num_fields(); ++i) {
    const arrow::Field& field = *schema.field(i);
    const bool has_form = has_json_form(*field.type()) || (with_pictures && is_picture_type(*field.type()));
    if (wanted.empty() ? !has_form : field.name() != wanted) {
      continue;
    }
    if (schema.GetAllFieldIndices(field.name()).size() > 1) {
      fail("{}: two columns are called \"{}\"", path, field.name());
    }
    if (!has_form) {
      fail("{}: column \"{}\" has the type {}, which Rhea cannot read", path, wanted, field.type()->ToString());
    }
    chosen.push_back(i);
  }
  if (chosen.empty() && !wanted.empty()) {
    throw MissingColumn(fmt::format("{}: there is no column \"{}\"; there are {}", path, wanted, list_of(schema)),
                        schema.field_names());
  }
  if (chosen.empty()) {
    fail("{}: Rhea cannot read any of the columns: {}", path, list_of(schema));
  }
  return chosen;
}

}  // namespace rhea
