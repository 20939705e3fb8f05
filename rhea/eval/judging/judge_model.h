// The model that eval.judge names.
#pragma once

#include "rhea/config/eval_config.h"
#include "rhea/eval/judging/pair_verdicts.h"

#include <c10/core/Device.h>

namespace rhea {

// A local judge decodes greedily under kVerdictSchema, and is in memory only while it is asked. The result throws Error if a
// signal came.
AskJudge open_judge(const EvalConfig& config, c10::Device device);

}  // namespace rhea
