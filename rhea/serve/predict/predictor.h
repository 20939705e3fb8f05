// Generates the responses to batches of rows, with the prompts of the model's training.
#pragma once

#include "rhea/serve/predict/prompt_rows.h"
#include "rhea/serve/served_model.h"

#include <c10/core/Device.h>

#include <optional>

namespace rhea {

class EnforcedSchemas;
class HostedClient;
struct Confidence;
struct TrainedTask;

struct Prediction {
  std::string response;  // without reasoning; tool calls as a JSON list, or with a text beside them as a list of one message
  std::string problem;   // why the row has no response; empty if it has
  bool is_cut_off = false;
  std::string reasoning = {};
  std::string default_tools = {};                     // if the prompt has those of the model
  std::shared_ptr<const Confidence> confidence = {};  // null without a response, or if no column needs it
};

class Predictor {
 public:
  // Loads the model that `rows` have opened. `json_schema` constrains the responses; if it is empty, a table run's own schema
  // does.
  Predictor(const PredictConfig& config, std::string json_schema, c10::Device device, const PromptRows& rows);

  // Returns nothing if the program was asked to stop. A batch of several rows depends on no earlier batch, so a resumed
  // run has the same responses. on_row is called for each row that is done.
  std::optional<std::vector<Prediction>> predict_scored(const std::vector<PromptRow>& rows,
                                                        const std::function<void()>& on_row) const;

  // Logs the first prompt.
  void show_prompt(const PromptRows& rows) const;

 private:
  struct OpenRow;
  [[nodiscard]] std::unique_ptr<Engine> engine_for(std::size_t rows) const;
  [[nodiscard]] std::string prompt_text(const PromptRow& row) const;
  Prediction finish_row(OpenRow& open, const Completion& completion) const;
  Request request_of(const PromptRow& row, OpenRow& open) const;

  PredictConfig config_;
  std::string json_schema_;
  std::shared_ptr<const TrainedTask> task_;
  std::shared_ptr<EnforcedSchemas> enforced_;
  std::shared_ptr<HostedClient> hosted_;       // in place of model_, if predict.model is an address
  std::shared_ptr<serve::ServedModel> model_;  // without `chat` if it was trained on text prompts
};

}  // namespace rhea
