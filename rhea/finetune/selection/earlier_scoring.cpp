#include "rhea/finetune/selection/earlier_scoring.h"

#include "rhea/config/train_config.h"
#include "rhea/core/files.h"
#include "rhea/distributed/world.h"
#include "rhea/train/checkpointer.h"
#include "rhea/train/run_folder.h"

namespace rhea {
namespace {

std::filesystem::path scoring_marker(const TrainConfig& config) {
  return std::filesystem::path(config.job.dump_folder) / ".scores_every_response";
}

}  // namespace

void mark_scoring_of_new_run(const TrainConfig& config, const FinetuneParts& parts) {
  if (!parts.checkpointer.start().resumes && parts.world.rank() == 0) {
    write_file_atomically(scoring_marker(config), "");
  }
}

bool keeps_earlier_scoring(const TrainConfig& config, const FinetuneParts& parts) {
  return parts.checkpointer.start().resumes && !std::filesystem::exists(scoring_marker(config));
}

ScoredResponses scored_responses_of_run(const TrainConfig& config, const FinetuneParts& parts) {
  return config.dataset.format == "prompt" || keeps_earlier_scoring(config, parts) ? ScoredResponses::kLast
                                                                                   : ScoredResponses::kTrained;
}

}  // namespace rhea
