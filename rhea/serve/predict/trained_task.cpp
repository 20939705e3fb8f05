#include "rhea/serve/predict/trained_task.h"

#include "rhea/core/failure.h"
#include "rhea/data/pictures/picture_datasets.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/table/derive_schema.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/eval/model_use.h"
#include "rhea/eval/pictures/picture_choice.h"
#include "rhea/hub/hosted_model.h"
#include "rhea/pretrained/pictures/model_encoder.h"
#include "rhea/serve/predict/picture_rows.h"
#include "rhea/vision/unseen_pictures.h"

namespace rhea {
namespace {

DatasetConfig dataset_of_rows(const PredictConfig& config) {
  DatasetConfig rows;
  rows.format = "auto";
  rows.path = config.paths;
  rows.split = config.split;
  rows.subset = config.subset;
  rows.inputs = config.inputs;
  rows.column_map = config.column_map;
  rows.picture_folder = config.picture_folder;
  return rows;
}

bool can_see_rows_pictures(const TrainedTask& task, const PredictConfig& config) {
  if (!task.picture_files.empty()) {
    return reads_pictures(task.description.dataset) ||
           (!task.is_table() && !is_model_address(config.model) && open_image_encoder(task.source) != nullptr);
  }
  bool has_pictures = false;
  const DescribedModel& model = task;
  failure_of(
      [&] { has_pictures = shows_pictures_to(std::span(&model, 1), dataset_of_rows(config)); });  // reading the rows reports it
  return has_pictures;
}

ReadOptions rules_of_prompts(DatasetConfig trained, bool takes_pictures, const PredictConfig& config) {
  trained.picture_folder = config.picture_folder;
  trained.read_pictures = trained.read_pictures && config.read_pictures;
  if (takes_pictures && !reads_pictures(trained)) {
    set_has_pictures(trained, true);
    trained.read_pictures = true;
  }
  return read_options(trained);
}

}  // namespace

TrainedTask::TrainedTask(const PredictConfig& config, DescribedModel model, const std::string& chat_template)
    : DescribedModel(std::move(model)), limit(TokenLimit::of(config)) {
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
    decoder = RowDecoder::of_table(table, config.constrain_copies && !constrained_copies(dataset).empty(), spec_of(dataset));
  }
  picture_files = find_picture_files(config.paths);
  takes_pictures = config.read_pictures && can_see_rows_pictures(*this, config);
  rules = rules_of_prompts(dataset, takes_pictures, config);
  has_confidence = config.confidence == "auto" ? is_table() : config.confidence == "true";
  const ModelUse use{.system_prompt = config.system,
                     .chat_template = chat_template,
                     .has_other_inputs = !config.inputs.empty() && !is_table(),
                     .has_own_constraint = !config.schema.empty(),
                     .constrains_copies = config.constrain_copies,
                     .is_greedy = config.temperature == 0};
  if (has_confidence && calibration_holds(dataset, use)) {
    calibration = Calibration::from_json(description.calibration, source.name);
  }
}

bool TrainedTask::is_picture_column(const std::string& input) const {
  const DatasetSpec* spec = description.dataset.spec.get();
  return spec != nullptr && std::ranges::count(spec->picture_columns, input) > 0;
}

void check_rows_pictures(const PredictConfig& config, const TrainedTask& task, const std::vector<std::string>& inputs) {
  if (!task.picture_files.empty() || !config.read_pictures) {
    return;
  }
  DatasetConfig rows = dataset_of_rows(config);
  rows.inputs = inputs;
  set_has_pictures(rows, task.takes_pictures);
  rows.read_pictures = task.takes_pictures || task.description.dataset.read_pictures;
  if (is_model_address(config.model)) {
    find_unseen_picture(rows, /*model_sees_pictures=*/false)
        .report(/*may_stop=*/true, "Rhea sends no pictures to a hosted model");
    return;
  }
  const bool can_see = open_image_encoder(task.source) != nullptr;
  const bool needs_pictures = can_see && may_need_pictures(task.description);
  if (needs_pictures && !refers_to_pictures(rows)) {
    reject_skipped_pictures(config.paths);
  }
  find_unseen_picture(rows, can_see, /*only_inputs=*/true)
      .report(needs_pictures, "To answer from the text alone, add dataset.read_pictures=false");
}

}  // namespace rhea
