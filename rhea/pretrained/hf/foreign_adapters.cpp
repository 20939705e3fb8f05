#include "rhea/pretrained/hf/foreign_adapters.h"

#include "rhea/checkpoint/safetensors.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/json_view.h"
#include "rhea/pretrained/hf/hf_folder.h"
#include "rhea/pretrained/hf/tensor_names.h"

#include <algorithm>

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr const char* kAdapterConfigName = "adapter_config.json";

bool has_full_weights(const fs::path& folder) {
  if (!fs::exists(folder / "config.json")) {
    return false;
  }
  const auto is_shard = [](const std::string& name) { return name.ends_with(".safetensors") && !name.starts_with("adapter"); };
  return fs::exists(folder / "model.safetensors") ||
         (fs::exists(folder / "model.safetensors.index.json") && std::ranges::any_of(names_in(folder), is_shard));
}

bool has_equal_weights(const Pretrained& a, const Pretrained& b) {
  const std::vector<std::string> names = a.weights->names();
  const auto shapes = build_model(a);
  return names == b.weights->names() && std::ranges::all_of(shapes->parameters(), [&](const Parameter& parameter) {
           return std::ranges::count(names, parameter.name) > 0 &&
                  a.weights->load(parameter.name).tensor.equal(b.weights->load(parameter.name).tensor);
         });
}

}  // namespace

void reject_mlx_adapter(const fs::path& folder) {
  const JsonFile config(folder / kAdapterConfigName);
  if (!config.top().has("peft_type") && (config.top().has("lora_parameters") || fs::exists(folder / "adapters.safetensors"))) {
    fail_usage(
        "{0} is an adapter of mlx-lm, and Rhea reads only PEFT's. Merge it into an unquantized base, and name the result: "
        "mlx_lm.fuse --model BASE --adapter-path {0} --save-path FOLDER",
        folder.string());
  }
}

bool has_weights_and_adapter(const fs::path& folder) {
  return fs::exists(folder / kAdapterConfigName) && has_full_weights(folder);
}

// PEFT and Rhea always write a task_type, and never merge into an adapter's folder.
bool has_merged_adapter(const fs::path& folder) {
  if (!has_weights_and_adapter(folder)) {
    return false;
  }
  const JsonFile config(folder / kAdapterConfigName);
  if (config.top().find("task_type").has_value() || !config.top().has("peft_type")) {
    return false;
  }
  const fs::path base = config.top().string("base_model_name_or_path", "");
  return base.empty() || !has_full_weights(base) || !has_equal_weights(open_hf_folder(folder), open_hf_folder(base));
}

bool has_trained_encoder(const Pretrained& source) {
  constexpr std::string_view kPeftPrefix = "base_model.model.";
  const fs::path weights = source.adapter / "adapter_model.safetensors";
  if (source.multimodal_folder.empty() || !fs::exists(weights)) {
    return false;
  }
  const HfFormat& format = hf_family(source).hf;
  const SafetensorsFile adapter(weights);
  return std::ranges::any_of(adapter.entries(), [&](const auto& entry) {
    const std::string& name = entry.first;
    if (!name.starts_with(kPeftPrefix) || !name.ends_with(".lora_B.weight")) {
      return false;
    }
    return is_of_encoder(common_name(name.substr(kPeftPrefix.size()), format), format, source.args) &&
           adapter.view(name).any().is_nonzero();
  });
}

}  // namespace rhea
