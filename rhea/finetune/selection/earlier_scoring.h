// Earlier releases scored only the last response of a chat or a pair, and cut off responses of labels. A run that began under one
// goes on like that, so that it finds the same length and selects the same weights.
#pragma once

#include "rhea/eval/tasks/document_task.h"
#include "rhea/finetune/selection/held_out_evaluator.h"

namespace rhea {

bool keeps_earlier_scoring(const TrainConfig& config, const FinetuneParts& parts);

ScoredResponses scored_responses_of_run(const TrainConfig& config, const FinetuneParts& parts);

}  // namespace rhea
