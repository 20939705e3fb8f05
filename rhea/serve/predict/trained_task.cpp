#include "rhea/serve/predict/trained_task.h"

#include "rhea/data/resolved_dataset.h"
#include "rhea/data/table/derive_schema.h"
#include "rhea/data/table/table_dataset.h"

namespace rhea {

TrainedTask::TrainedTask(const PredictConfig& config, const Pretrained& source) : description(describe_model(source)) {
  const DatasetConfig& dataset = description.dataset;
  if (rhea::is_table(dataset)) {
    table = dataset.table_schema.empty() ? table_spec_of(dataset) : parse_table_spec(dataset.table_schema);
  }
  if (config.constrain_copies) {
    copied = constrained_copies(dataset);
  }
  if (table.outputs.size() > 1) {
    fields = table.output_names();
  }
  has_confidence = config.confidence == "auto" ? is_table() : config.confidence == "true";
  const bool has_other_prompts = !config.system.empty() || (!config.inputs.empty() && !is_table());
  const bool decodes_as_run = config.temperature == 0 && config.schema.empty() && copied == constrained_copies(dataset);
  if (has_confidence && decodes_as_run && !has_other_prompts) {
    calibration = Calibration::from_json(description.calibration, source.name);
  }
}

bool TrainedTask::is_of_earlier_release() const {
  return description.is_finetune() && reader_version(description.dataset) == ReaderVersion::kVersion1;
}

}  // namespace rhea
