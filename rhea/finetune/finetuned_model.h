// The two ends of fine-tuning: what of a loaded model is trained, and the files that hold the result.
#pragma once

#include <cstdint>

namespace rhea {

class Model;
struct LoraConfig;

// Adds an adapter beside the frozen weights, or makes all weights trainable (adapter.kind=none).
void make_trainable(Model& model, const LoraConfig& config, std::uint64_t seed);

}  // namespace rhea
