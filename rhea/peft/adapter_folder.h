// Adapters in the format of Hugging Face's PEFT: a folder with adapter_config.json and adapter_model.safetensors.
#pragma once

#include "rhea/peft/adapter_modules.h"

#include <filesystem>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace rhea {

class Model;

struct AdapterConfig {
  std::string base_revision = {};       // of a base on the hub; empty: the newest
  std::string base_model = {};          // a folder or a name on the hub; empty: the adapter does not say
  double dropout = 0;                   // that it was trained with
  bool has_transposed_weights = false;  // the base model keeps its weights [in, out], as transformers does GPT-2's
  bool has_other_layers = false;        // the base model has more layers than Rhea's, with names that end alike
  std::string base_class = {};          // of transformers, which loads the base; empty: AutoModelForCausalLM
  bool needs_merging = false;           // PEFT would compute another model, so it gets a peft_type that it rejects
};

using ModuleTest = std::function<bool(std::string_view module)>;

// Attaches the adapter to its base model, which has its weights already and is frozen. `names` are those of transformers. Throws
// Error naming the setting of adapter_config.json that Rhea does not support, such as modules_to_save.
// Skips the modules for which is_unused(name in the file) holds, such as those of an audio encoder.
void load_adapter(Model& model, const std::filesystem::path& folder, const ModuleNames& names, const ModuleTest& is_unused);

// Writes the folder, complete or not at all; write_more(folder) adds files to it. An earlier adapter there is replaced; any other
// folder that holds something is refused.
void save_adapter(const std::filesystem::path& folder, const Model& model, const ModuleNames& names, const AdapterConfig& config,
                  const std::function<void(const std::filesystem::path& folder)>& write_more = nullptr);

}  // namespace rhea
