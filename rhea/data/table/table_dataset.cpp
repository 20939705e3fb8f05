#include "rhea/data/table/table_dataset.h"

#include "rhea/core/files.h"
#include "rhea/data/loader/split.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/data/table/derive_schema.h"
#include "rhea/data/table/file_columns.h"
#include "rhea/data/table/table_example.h"

namespace rhea {

TableSpec table_spec_of(const DatasetConfig& dataset) {
  std::optional<TableSpec> known = trained_table(dataset);
  if (const DatasetSpec* spec = known ? nullptr : current_spec(dataset)) {
    known = spec->table;
  }
  TableSpec schema = known ? *known : derive_table_spec(dataset);
  require_table_columns(*table_records(dataset), with_file_columns(schema, dataset));
  return schema;
}

TableSpec trained_table_spec(const DatasetConfig& dataset, const Corpora& corpora, const DataLoaderOptions& training) {
  std::set<std::uint64_t> held_out;
  for (const auto& corpus : corpora) {
    const CorpusSplit split(corpus, training);
    for (std::int64_t document = 0; document < corpus->num_documents(); ++document) {
      if (!split.contains(document)) {
        held_out.insert(corpus->prompt_hashes(document).prompt);
      }
    }
  }
  return derive_table_spec(dataset, held_out);
}

std::vector<std::string> constrained_copies(const DatasetConfig& dataset) {
  if (dataset.table_schema.empty() || !dataset.constrain_copies) {
    return {};
  }
  return parse_table_spec(dataset.table_schema).copied;
}

std::string read_table_schema(const std::filesystem::path& folder) {
  return std::filesystem::exists(folder / kTableSchemaName) ? read_file(folder / kTableSchemaName) : "";
}

std::string table_prompt_layout(const DatasetConfig& dataset) {
  const std::optional<TableSpec> table = trained_table(dataset);
  const std::vector<std::string>& inputs = table ? table->inputs : dataset.inputs;
  const bool asks_about_picture = inputs.size() == 2 && spec_of(dataset).picture_columns.size() == 1;
  return inputs.size() < 2 || asks_about_picture ? "" : table_prompt(inputs, std::vector<std::string>(inputs.size(), "..."));
}

}  // namespace rhea
