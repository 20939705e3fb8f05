// Gets the responses of `rhea predict` from a hosted model, with predict.batch_size requests at a time.
//
// Each reply is saved in OUTPUT.unfinished as it comes, under a hash of its address, request and row. So a command that is
// repeated after a kill asks only for the replies that were on their way.
#pragma once

#include "rhea/hub/hosted_model.h"
#include "rhea/serve/predict/predictor.h"

#include <filesystem>
#include <map>
#include <mutex>

namespace rhea {

class HostedPredictor {
 public:
  // Throws UsageError for settings that only a local model has.
  HostedPredictor(const PredictConfig& config, std::string json_schema);
  HostedPredictor(const HostedPredictor&) = delete;
  HostedPredictor& operator=(const HostedPredictor&) = delete;
  // Logs the tokens that the server has counted.
  ~HostedPredictor();

  // As Predictor::predict(). The folder of the unfinished output must exist.
  std::optional<std::vector<Prediction>> predict(const std::vector<PromptRow>& rows, const std::function<void()>& on_row);

  [[nodiscard]] std::string request_of(const PromptRow& row) const;

 private:
  Prediction predict_row(const PromptRow& row, HttpClient& client, const std::stop_token& stop);
  void read_saved_replies();
  void save_reply(const std::string& key, const std::string& body);

  PredictConfig config_;
  std::string json_schema_;
  HostedModel model_;
  std::filesystem::path saved_path_;
  std::optional<std::map<std::string, std::string>> saved_;  // by an earlier command; none before they are read

  std::mutex mutex_;  // guards the file and the counts
  std::int64_t replies_ = 0;
  std::int64_t prompt_tokens_ = 0;
  std::int64_t completion_tokens_ = 0;
};

}  // namespace rhea
