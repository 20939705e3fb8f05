#pragma once

#include "rhea/config/serve_config.h"
#include "rhea/pretrained/described_model.h"
#include "rhea/pretrained/pretrained.h"
#include "rhea/serve/served_model.h"

#include <c10/core/Device.h>

#include <vector>

namespace rhea::serve {

// Loads serve.models and then their base models, each with an engine and an equal part of the KV cache. A base and its
// adapters share one copy of the weights.
std::vector<ServedModel> load_models(const ServeConfig& config, at::Device device);

// Loads one model, with its tokenizer and its chat format.
ServedModel load_described_model(const ServeConfig& config, const DescribedModel& model, at::Device device);

}  // namespace rhea::serve
