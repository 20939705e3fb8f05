#include "rhea/finetune/selection/earlier_scoring.h"

#include "rhea/config/spec/dataset_spec.h"
#include "rhea/config/train_config.h"
#include "rhea/train/checkpointer.h"
#include "rhea/train/run_folder.h"

namespace rhea {

bool keeps_earlier_scoring(const TrainConfig& config, const FinetuneParts& parts) {
  return parts.checkpointer.start().resumes && !spec_of(config.dataset).scores_every_response;
}

ScoredResponses scored_responses_of_run(const TrainConfig& config, const FinetuneParts& parts) {
  return config.dataset.format == "prompt" || keeps_earlier_scoring(config, parts) ? ScoredResponses::kLast
                                                                                   : ScoredResponses::kTrained;
}

}  // namespace rhea
