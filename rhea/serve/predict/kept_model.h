// Keeps a model in one process for several predictions, which is how the Python package calls `rhea predict`.
//
// That caller sets RHEA_KEEP_SECONDS, and gives the process one of a pair of sockets as its standard input. The process sends a
// byte when a prediction is complete. The caller then sends the next RHEA_OUTCOME_FILE and command line, each word followed by a
// zero byte, and an empty word after the last.
#pragma once

#include "rhea/config/recipes/predict_config.h"

#include <memory>

namespace rhea {

struct DescribedModel;
namespace serve {
struct ServedModel;
}

class KeptModel {
 public:
  // Replaces the config by that of the next prediction. Returns false if the caller keeps no process. Exits with status 0 if the
  // caller is silent for those seconds or is gone, or if its next prediction needs another model, or this one has changed.
  bool await_next(PredictConfig& config);

 private:
  friend class Predictor;
  friend class PromptRows;

  // A hosted model has an empty description.
  const DescribedModel& describe(const PredictConfig& config);

  std::string version_;
  std::shared_ptr<const DescribedModel> described_;
  std::shared_ptr<serve::ServedModel> loaded_;
};

}  // namespace rhea
