// What `rhea predict` and the server take from the model's description.
#pragma once

#include "rhea/config/read_options.h"
#include "rhea/config/recipes/predict_config.h"
#include "rhea/config/spec/table_spec.h"
#include "rhea/data/files/find_sources.h"
#include "rhea/eval/confidence/calibration.h"
#include "rhea/eval/row_decoder.h"
#include "rhea/pretrained/described_model.h"

namespace rhea {

struct TrainedTask : DescribedModel {
  TrainedTask(const PredictConfig& config, DescribedModel model, const std::string& chat_template = {});

  [[nodiscard]] bool is_table() const { return !table.outputs.empty(); }
  [[nodiscard]] bool is_picture_column(const std::string& input) const;

  TableSpec table;
  RowDecoder decoder;
  TokenLimit limit;
  std::vector<SourceFile> picture_files;  // if those are the rows
  bool takes_pictures = false;
  ReadOptions rules;  // by which a row becomes a chat
  bool has_confidence = false;
  Calibration calibration;  // raw if the settings change what the run's own responses were
};

// Throws UsageError if the rows name pictures that the model needs and would not get. `inputs` are the columns of a table's
// prompt.
void check_rows_pictures(const PredictConfig& config, const TrainedTask& task, const std::vector<std::string>& inputs);

}  // namespace rhea
