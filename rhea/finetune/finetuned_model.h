// The two ends of fine-tuning: what of a loaded model is trained, and the files that hold the result.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace rhea {

class Model;
struct LoraConfig;
struct FinetuneConfig;
struct Pretrained;

// Adds an adapter beside the frozen weights, or makes all weights trainable (adapter.kind=none).
void make_trainable(Model& model, const LoraConfig& config, std::uint64_t seed);

// Writes into the run's folder what other programs open, complete or not at all, and says how to use it: adapter/ (PEFT) and
// adapter.gguf (llama.cpp, Ollama); model/ (a Hugging Face folder) where all weights were trained or result.merged_model is set.
// `step`: that the run has reached.
void save_finetuned(const FinetuneConfig& config, Model& model, const Pretrained& base, std::int64_t step);
// `later_files` are results that the caller writes afterwards. A resumed run writes all results again while one is missing.
void save_finetuned(const FinetuneConfig& config, Model& model, const Pretrained& base, std::int64_t step,
                    std::vector<std::string> later_files);

}  // namespace rhea
