// What a RunFolder needs to know about a fine-tune: whether it trains the same parameters, and whether its results are complete.
#pragma once

#include "rhea/train/run_folder.h"

#include <memory>

namespace rhea {

std::unique_ptr<RunFolder> open_finetune_folder(const FinetuneConfig& config, const World& world, RunFolder::Access access);

}  // namespace rhea
