#include "rhea/data/table/earlier_outputs.h"

#include "rhea/core/log.h"
#include "rhea/core/process/outcome.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/table/derive_schema.h"

#include <algorithm>

namespace rhea {
namespace {

void rename_output(TableSpec& table, OutputColumn& column, const std::string& name) {
  const std::string before = std::exchange(column.name, name);
  std::ranges::replace(table.copied, before, name);
  if (auto rule = table.rules.extract(before)) {
    table.rules[name] = rule.mapped();
  }
  if (!table.nulls) {
    return;
  }
  const auto rename_in = [&](std::set<std::string>& slots) {
    if (slots.erase(before) > 0) {
      slots.insert(name);
    }
  };
  rename_in(table.nulls->otherwise);
  for (auto& [label, slots] : table.nulls->by_label) {
    rename_in(slots);
  }
  if (table.nulls->label == before) {
    table.nulls->label = name;
  }
}

bool has_labels_of(const TableRecords& rows, const std::string& name, OutputColumn column) {
  column.name = name;
  const std::vector<OutputColumn> unseen = unseen_labels(rows, {.outputs = {column}});
  return !column.values.empty() && (unseen.empty() || unseen.front().values.size() < column.values.size());
}

}  // namespace

TableSpec match_earlier_outputs(const DatasetConfig& dataset, TableSpec earlier) {
  if (earlier.outputs.empty()) {
    return earlier;
  }
  const auto rows = table_records(dataset);
  const std::vector<std::string> names = expand_outputs(*rows, dataset);
  for (OutputColumn& column : earlier.outputs) {
    auto name = std::ranges::find(names, canonical_field_name(column.name), canonical_field_name);
    if (name == names.end()) {
      name = std::ranges::find_if(names, [&](const std::string& other) {
        return earlier.find_output(other) == nullptr && has_labels_of(*rows, other, column);
      });
    }
    if (name == names.end()) {
      warn_about("data", "the base writes the column {:?}, but the new one will not: it is not in dataset.outputs", column.name);
    } else if (*name != column.name) {
      log_info("the column {:?} continues the model's {:?}", *name, column.name);
      rename_output(earlier, column, *name);
    }
  }
  return earlier;
}

}  // namespace rhea
