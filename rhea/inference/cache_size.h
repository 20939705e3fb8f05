// The one rule that sizes a KV cache, for scoring, prediction, serving and rollouts.
#pragma once

#include "rhea/inference/engine.h"

#include <c10/core/Device.h>

#include <string>

namespace rhea {

// Returns what this rank can still allocate. If that is less than `wanted`, the memory of freed tensors is given back first.
std::int64_t free_bytes_for_inference(at::Device device, std::int64_t wanted);

// Returns the tokens with which no request ever waits for the cache.
std::int64_t wanted_cache_tokens(const Model& model, const EngineOptions& options);

// Returns as many of them as fit in half of the free memory. One full context may take 80% of it.
std::int64_t cache_tokens_within(std::int64_t free_bytes, const Model& model, const EngineOptions& options);

// Does the same for this device, whose memory `engines` engines share.
std::int64_t fit_cache_tokens(const Model& model, const EngineOptions& options, std::int64_t engines = 1);

// Does the same, but returns one full context at least, for which a training run has the memory of its activations.
std::int64_t training_cache_tokens(const Model& model, const EngineOptions& options);

// Returns why an engine's context is less than the model's, and the remedy; empty if it is not.
std::string why_context_is_short(const Model& model, std::int64_t context);

}  // namespace rhea
