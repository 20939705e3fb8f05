// The precision and the context of a model that is served or predicts.
#pragma once

#include "rhea/config/serve_config.h"
#include "rhea/serve/served_model.h"

#include <c10/core/Device.h>

namespace rhea {
struct DescribedModel;
}  // namespace rhea

namespace rhea::serve {

// Loads one model, with its tokenizer and its chat format.
ServedModel load_described_model(const ServeConfig& config, const DescribedModel& model, c10::Device device);

// Makes the model compute in integers if infers_in_integers() says so.
void choose_precision(ServedModel& served, std::string_view dtype);

// Returns what an error about a long prompt adds if the KV cache limits the context; else nothing.
std::string cache_limit_note(const ServedModel& served);

}  // namespace rhea::serve
