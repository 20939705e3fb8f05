#include "rhea/eval/comparison/rival_reading.h"

#include "rhea/config/key_table.h"
#include "rhea/config/spec/dataset_spec.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/eval/run_settings.h"

namespace rhea {
namespace {

std::vector<Key> keys_of_dataset(DatasetConfig& dataset) {
  KeyTable keys;
  dataset.declare(keys);
  return keys.keys();
}

bool has_same_value(const Key& a, const Key& b) {
  return to_toml(a.field) == to_toml(b.field);
}

std::string written_table(const DatasetConfig& dataset) {
  const std::optional<TableSpec> table = spec_of(dataset).table;
  return dataset.table_schema.empty() && table ? table_spec_json(*table) : dataset.table_schema;
}

DatasetConfig with_changes(DatasetConfig dataset, DatasetConfig from, DatasetConfig to) {
  const std::vector<Key> keys = keys_of_dataset(dataset);
  const std::vector<Key> before = keys_of_dataset(from);
  const std::vector<Key> after = keys_of_dataset(to);
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (!has_same_value(before[i], after[i])) {
      std::visit([&](auto* field) { *field = *std::get<decltype(field)>(after[i].field); }, keys[i].field);
    }
  }
  if (written_table(from) != written_table(to)) {
    DatasetSpec spec = spec_of(dataset);
    spec.table = spec_of(to).table;
    spec.longest = spec_of(to).longest;
    set_spec(dataset, std::move(spec));
    dataset.table_schema = to.table_schema;
  }
  return dataset;
}

}  // namespace

RivalReading read_as_rival(const DescribedModel& start, const DescribedModel& child, EvalConfig given,
                           const DatasetConfig& scored) {
  given.dataset.path = scored.path;
  given.dataset.split = scored.split;
  given.dataset.subset = scored.subset;
  given.dataset.cache_folder = scored.cache_folder;
  EvalConfig as_scored = given;
  as_scored.dataset = scored;
  const EvalConfig of_child = config_of_run(child.source.name, child.description, given).value_or(as_scored);
  EvalConfig of_start = config_of_run(start.source.name, start.description, given).value_or(of_child);
  if (of_start.dataset.format == "prompt") {
    of_start.dataset.format = "chat";  // it gets the same prompts, and every response is scored
  }
  if (is_table(of_start.dataset) && is_table(of_child.dataset)) {
    of_start.dataset.column_map = of_child.dataset.column_map;  // whose mark chooses the rows
  }
  const auto prompted = [&](const EvalConfig& config, const DescribedModel& model) {
    return with_prompt_of_finetune(config, model.source, {child.source, start.source}).dataset;
  };
  const DatasetConfig from = prompted(of_child, child);
  return {.own = with_changes(scored, from, prompted(of_start, start)),
          .on_childs_columns = with_changes(scored, from, prompted(of_child, start))};
}

bool is_same_reading(DatasetConfig a, DatasetConfig b) {
  return written_table(a) == written_table(b) && std::ranges::equal(keys_of_dataset(a), keys_of_dataset(b), has_same_value);
}

}  // namespace rhea
