#include "rhea/config/spec/dataset_spec.h"

#include <algorithm>
#include <array>

namespace rhea {
namespace {

constexpr auto kDataFormatNames =
    std::to_array<std::string_view>({"auto", "text", "instruct", "chat", "prompt", "preference", "preference_text"});

}  // namespace

std::string name_of(DataFormat format) {
  return std::string(kDataFormatNames.at(static_cast<std::size_t>(format)));
}

DataFormat data_format_named(std::string_view name) {
  const auto* found = std::ranges::find(kDataFormatNames, name);
  return found == kDataFormatNames.end() ? DataFormat::kAuto : static_cast<DataFormat>(found - kDataFormatNames.begin());
}

void DatasetSpec::forget_files() {
  stamp = 0;
  format = DataFormat::kAuto;
  format_description.clear();
  roles.clear();
  thinking = ThinkingChoice::kOpen;
  is_resumed = false;
  rows.reset();
}

DatasetSpec spec_of(const DatasetConfig& dataset) {
  return dataset.spec != nullptr ? *dataset.spec : DatasetSpec();
}

void set_spec(DatasetConfig& dataset, DatasetSpec spec) {
  dataset.spec = std::make_shared<const DatasetSpec>(std::move(spec));
}

DatasetConfig as_trained(DatasetConfig dataset, const DatasetSpec& spec) {
  set_spec(dataset, spec);
  dataset.table_schema = spec.table ? table_spec_json(*spec.table) : "";
  return dataset;
}

std::optional<TableSpec> trained_table(const DatasetConfig& dataset) {
  if (dataset.table_schema.empty()) {
    return std::nullopt;
  }
  return parse_table_spec(dataset.table_schema);
}

bool may_have_several_outputs(const DatasetConfig& dataset) {
  return dataset.outputs.size() > 1 || std::ranges::count(dataset.outputs, "*") > 0;
}

bool maps_only_mark(const DatasetConfig& dataset) {
  return dataset.column_map.size() == 1 && dataset.column_map.front().starts_with("mark=");
}

bool reads_pictures(const DatasetConfig& dataset) {
  return dataset.spec != nullptr && dataset.spec->has_pictures && dataset.read_pictures;
}

void set_has_pictures(DatasetConfig& dataset, bool has_pictures) {
  DatasetSpec spec = spec_of(dataset);
  spec.has_pictures = has_pictures;
  set_spec(dataset, std::move(spec));
}

bool refines_task(const DatasetConfig& dataset) {
  return dataset.format == "prompt" || dataset.format.starts_with("preference");
}

}  // namespace rhea
