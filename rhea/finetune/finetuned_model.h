// The two ends of fine-tuning: what of a loaded model is trained, and the files that hold the result.
#pragma once

#include <cstdint>

namespace rhea {

class Model;
struct LoraConfig;
struct FinetuneConfig;
struct Pretrained;
struct ResultRecord;

// Adds an adapter beside the frozen weights, or makes all weights trainable (adapter.kind=none).
void make_trainable(Model& model, const LoraConfig& config, std::uint64_t seed);

// Writes into the run's folder what other programs open, complete or not at all, and says how to use it: adapter/ (PEFT) and
// adapter.gguf (llama.cpp, Ollama); model/ (a Hugging Face folder) where all weights were trained or result.merged_model is set.
// `step`: that the run has reached.
void save_finetuned(const FinetuneConfig& config, Model& model, const Pretrained& base, std::int64_t step);

// Does the same, and completes `record` for result.json. The caller lists in it the results that it writes afterwards: a resumed
// run writes all results again while one is missing.
void save_results(const FinetuneConfig& config, Model& model, const Pretrained& base, ResultRecord record);

}  // namespace rhea
