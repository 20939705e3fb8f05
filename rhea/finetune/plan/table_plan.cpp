#include "rhea/finetune/plan/table_plan.h"

#include "rhea/config/finetune_config.h"
#include "rhea/config/run_config.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/data/table/derive_schema.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/data/table/table_format.h"
#include "rhea/eval/run_data.h"
#include "rhea/train/builders/dataset.h"
#include "rhea/train/run/first_rank.h"
#include "rhea/train/run_folder.h"

namespace rhea {

void plan_table(const FinetuneConfig& config, const RunFolder& folder, const Dataset& dataset, const Tokenizer& tokenizer) {
  const DataLoaderOptions training =
      with_split(DataLoaderOptions(), Split::kTraining, config.dataset, config.validation, dataset.corpora, tokenizer);
  TableSpec schema = trained_table_spec(config.dataset, dataset.corpora, training);
  const auto* format = dynamic_cast<const TableFormat*>(dataset.format.get());
  if (schema.outputs.size() == 1 && (format == nullptr || !format->has_bare_responses(tokenizer))) {
    schema.copied.clear();  // the whole response would have to be a copy
  }
  if (config.validation.enable && !holds_out_examples(config.validation)) {
    const DatasetConfig validation = validation_dataset(config.dataset, config.validation);
    const std::vector<SourceFile> files = dataset_files(validation, validation.path);
    require_table_columns(files, schema);
    warn_of_values_outside_sets(files, schema);
  }
  log_info("table schema: {}", printable(describe_table_spec(schema)));
  for (const std::string& name : empty_inputs(dataset_files(config.dataset, config.dataset.path), schema)) {
    log_warning("the input column {:?} is empty in every row, so the model will not learn to read it", name);
  }
  if (folder.is_writer()) {
    std::filesystem::create_directories(config.job.dump_folder);
    write_file_atomically(std::filesystem::path(config.job.dump_folder) / kTableSchemaName, table_spec_json(schema));
  }
}

std::string planned_table_schema(const FinetuneConfig& config, const World& world) {
  if (!is_table(config.dataset)) {
    return {};
  }
  return on_first_rank(world, [&config] { return read_table_schema(config.job.dump_folder); });
}

}  // namespace rhea
