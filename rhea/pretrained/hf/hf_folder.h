// A model as the Hugging Face hub has it: config.json, *.safetensors, tokenizer, generation_config.json.
#pragma once

#include "rhea/pretrained/hf/tensor_names.h"
#include "rhea/pretrained/pretrained.h"

#include <filesystem>

namespace rhea {

// Reads headers, no weights. Throws Error for what is broken, missing or not supported.
Pretrained open_hf_folder(const std::filesystem::path& folder);

// Writes the model's tokenizer, chat template and generation_config.json into a folder.
void write_tokenizer(const std::filesystem::path& folder, const Pretrained& source);

// Returns the family that a Hugging Face folder of this model has, and whose names its PEFT adapters use.
const Family& hf_family(const Pretrained& source);

std::vector<std::filesystem::path> weight_files_in(const std::filesystem::path& folder);

}  // namespace rhea
