// Adapters of published models: their layers have other names, and sometimes another order, in the files of other programs.
#pragma once

#include "rhea/peft/adapter_modules.h"
#include "rhea/pretrained/pretrained.h"

#include <filesystem>

namespace rhea {

// Attaches source.adapter to the model, whose weights are loaded. Without one it does nothing.
// With `verifies_base`, hashes the base and throws Error if it has changed.
void load_adapter(Model& model, const Pretrained& source, bool verifies_base = true);

// The whole model: its shape, weights and adapter, frozen, on the device. It computes in `dtype`. context: the longest text that
// it will see; 0: all that it can. The model of a quantization-aware run is merged and quantized, as it was evaluated.
std::unique_ptr<Model> load_model(const Pretrained& source, at::ScalarType dtype, at::Device device, std::int64_t context = 0);

// Writes the model's adapter as PEFT does, complete or not at all, with source's tokenizer and end tokens. dropout: that it was
// trained with. description: a description_json().
void save_adapter(const std::filesystem::path& folder, const Model& model, const Pretrained& source, double dropout = 0,
                  const std::string& description = {});

// Writes the model's adapter as a GGUF file for llama.cpp's --lora and Ollama's ADAPTER line, complete or not at all, in fp32.
// Throws UsageError for GPT-2 models, which Rhea does not write as GGUF.
void save_gguf_adapter(const std::filesystem::path& path, const Model& model, const Pretrained& source);

// Tells whether PEFT and llama.cpp would compute another model from this fine-tune's adapter and its base.
bool needs_merging(const Pretrained& tuned);

}  // namespace rhea
