// What a RunFolder needs to know about a fine-tune: whether it trains the same parameters, and whether its results are complete.
#pragma once

#include "rhea/train/run_folder.h"

namespace rhea {

RunFolder::RequireSameModel same_adapter_rule(const FinetuneConfig& config);
ResultRules result_rules(const FinetuneConfig& config);

}  // namespace rhea
