// Pre-training that starts from a Hugging Face folder, named by checkpoint.initial_load_path.
#pragma once

#include <filesystem>

namespace rhea {

class KeyTable;
class Model;
struct PretrainConfig;

bool is_hf_folder(const std::filesystem::path& path);

// Takes the defaults of model.config and dataset.add_bos from such a folder, if the run starts from one.
void adopt_pretrained_model(PretrainConfig& config, const KeyTable& keys);

// Gives a materialized model the folder's weights, in any layout. Throws UsageError if they are those of another model.
void load_pretrained_weights(Model& model, const std::filesystem::path& folder);

}  // namespace rhea
