#include "rhea/serve/predict/trained_task.h"

#include "rhea/data/resolved_dataset.h"
#include "rhea/data/table/derive_schema.h"
#include "rhea/data/table/table_dataset.h"

namespace rhea {

TrainedTask::TrainedTask(const PredictConfig& config, const Pretrained& source) : description(describe_model(source)) {
  DatasetConfig& dataset = description.dataset;
  if (dataset.column_map.empty()) {
    dataset.column_map = spec_of(dataset).parent_column_map;
  }
  if (const std::optional<TableSpec> trained = trained_table(dataset)) {
    table = *trained;
  } else if (rhea::is_table(dataset)) {
    table = table_spec_of(dataset);
  }
  if (is_table()) {
    decoder = RowDecoder::of_table(table, config.constrain_copies && !constrained_copies(dataset).empty());
  }
  has_confidence = config.confidence == "auto" ? is_table() : config.confidence == "true";
  const bool has_other_prompts = !config.system.empty() || (!config.inputs.empty() && !is_table());
  const bool decodes_as_run = config.temperature == 0 && config.schema.empty() && decoder.copied == constrained_copies(dataset);
  if (has_confidence && decodes_as_run && !has_other_prompts) {
    calibration = Calibration::from_json(description.calibration, source.name);
  }
}

bool TrainedTask::checks_columns() const {
  return !description.is_finetune() || spec_of(description.dataset).checks_prompt_columns;
}

}  // namespace rhea
