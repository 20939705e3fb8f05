// The loaders of a pre-training run that goes on in the data of a checkpoint. `stream` is that of its DataPosition. If one of its
// datasets is read again, the run holds out the same documents, whatever the size of the others and validation.path.
#pragma once

#include "rhea/train/build.h"

#include <string_view>

namespace rhea {

std::unique_ptr<DataLoader> build_dataloader(const TrainConfig& config, const Dataset& dataset, const Tokenizer& tokenizer,
                                             const BatchDimInfo& batch_dim, std::string_view stream);
std::unique_ptr<DataLoader> build_validation_loader(const TrainConfig& config, const Dataset& dataset, const Tokenizer& tokenizer,
                                                    const BatchDimInfo& batch_dim, std::string_view stream);

}  // namespace rhea
