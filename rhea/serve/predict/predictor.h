// Generates the responses to batches of rows, with the prompts of the model's training.
#pragma once

#include "rhea/serve/predict/prompt_rows.h"
#include "rhea/serve/served_model.h"

#include <c10/core/Device.h>

#include <optional>

namespace rhea {

struct Prediction {
  std::string response;  // without reasoning; tool calls as a JSON list
  std::string problem;   // why the row has no response; empty if it has
  bool is_cut_off = false;
};

class Predictor {
 public:
  // Loads the model. `json_schema` constrains the responses unless it is empty.
  Predictor(const PredictConfig& config, std::string json_schema, c10::Device device);

  // Returns nothing if the program was asked to stop. The result depends on no earlier batch, so a resumed run has the same
  // responses. on_row is called for each row that is done.
  std::optional<std::vector<Prediction>> predict(const std::vector<PromptRow>& rows, const std::function<void()>& on_row) const;

 private:
  struct OpenRow;
  Request request_of(const PromptRow& row, OpenRow& open) const;

  PredictConfig config_;
  std::string json_schema_;
  serve::ServedModel model_;  // without `chat` if it was trained on text prompts
};

}  // namespace rhea
