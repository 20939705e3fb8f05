#include "rhea/serve/predict/trained_task.h"

#include "rhea/data/resolved_dataset.h"
#include "rhea/data/table/table_dataset.h"

namespace rhea {

TrainedTask::TrainedTask(const PredictConfig& config, const Pretrained& source) : description(describe_model(source)) {
  const DatasetConfig& dataset = description.dataset;
  if (rhea::is_table(dataset)) {
    table = dataset.table_schema.empty() ? table_schema_of(dataset) : parse_table_schema(dataset.table_schema);
  }
  if (table.outputs.size() > 1) {
    fields = table.output_names();
  }
  has_confidence = config.confidence == "auto" ? is_table() : config.confidence == "true";
  const bool has_other_prompts = !config.system.empty() || (!config.inputs.empty() && !is_table());
  if (has_confidence && config.temperature == 0 && config.schema.empty() && !has_other_prompts) {
    calibration = Calibration::from_json(description.calibration, source.name);
  }
}

bool TrainedTask::is_of_earlier_release() const {
  return description.is_finetune() && reader_version(description.dataset) == ReaderVersion::kVersion1;
}

}  // namespace rhea
