#include "rhea/data/loader/example_record.h"

#include "rhea/core/json_view.h"
#include "rhea/data/readers/kept_columns.h"

namespace rhea {
namespace {

template <class Read>
auto read_column(const ExampleRecord& record, std::string_view column, Read read) {
  const std::string name = fmt::format("example {}", record.document + 1);
  std::string json = record.columns;
  JsonParser parser;
  const JsonView all = parser.parse(name, json);
  if (!all.has(column)) {
    fail("{} has no value in the column {:?}. Its kept columns are {}; dataset.columns lists those to keep", name, column,
         list_fields(all));
  }
  return read(all[column]);
}

}  // namespace

double ExampleRecord::number(std::string_view column) const {
  return read_column(*this, column, cell_number);
}

std::string ExampleRecord::text(std::string_view column) const {
  return read_column(*this, column,
                     [](const JsonView& cell) { return cell.is_string() ? std::string(cell.string()) : cell.to_json(); });
}

}  // namespace rhea
