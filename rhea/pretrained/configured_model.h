// The architecture that the [model] section of a pre-training config describes.
#pragma once

#include "rhea/models/model_args.h"

#include <cstdint>
#include <string>

namespace rhea {

struct ModelConfig;
struct PretrainConfig;

// Returns the flavor or the config.json with the keys that override it, for sequences of training.seq_len tokens.
ModelArgs configured_model_args(const PretrainConfig& config);
ModelArgs configured_model_args(const ModelConfig& model, std::int64_t seq_len);

// Returns the JSON that model.config names or is.
std::string configured_json(const ModelConfig& model);

// Returns its Pretrained::family; empty for a flavor.
std::string configured_family(const ModelConfig& model);

}  // namespace rhea
