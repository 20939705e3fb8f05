#include "rhea/checkpoint/write_folder.h"
#include "rhea/core/error.h"
#include "rhea/core/gguf_writer.h"
#include "rhea/core/log.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/pretrained/gguf/gguf_gpt2.h"
#include "rhea/pretrained/gguf/gguf_metadata.h"
#include "rhea/pretrained/gguf/gguf_names.h"
#include "rhea/pretrained/gguf/value_head_order.h"
#include "rhea/pretrained/gguf/write_error.h"

#include <ATen/TensorOperators.h>

#include <string>
#include <utility>
#include <variant>

namespace rhea {
namespace {

// llama.cpp wants the adapter to have that of its base. Some models could be one of two.
std::string architecture_of(const Pretrained& source, const DecoderArgs& args) {
  if (is_gguf(source.tokenizer)) {
    return std::string(GgufFile(source.tokenizer)["general.architecture"].string());
  }
  return std::string(exported_architecture(source, args));
}

ModulePart name_of_gpt2(const std::string& layer) {
  return {.module = name_in_gguf(layer + ".weight")};
}

ModuleNames gguf_names(const std::string& architecture, const DecoderArgs& args) {
  const ops::RopeLayout layout = rope_layout_of(architecture);
  const std::int64_t head_dim = layout == args.rope_layout ? 0 : args.head_dim;
  return [=](const std::string& layer) {
    const std::string name = name_in_gguf(layer + ".weight");
    const bool is_rotated = layer.ends_with("attention.wq") || layer.ends_with("attention.wk");
    const IndexOrder order = value_head_order(layer, args.delta_net, /*to_tiled=*/true);
    return ModulePart{.module = architecture == "phi3" ? whole_in_phi3(name) : name,
                      .head_dim = is_rotated ? head_dim : 0,
                      .layout = layout,
                      .order = order.index,
                      .order_dim = order.dim};
  };
}

std::string bytes_of(const at::Tensor& matrix) {
  const at::Tensor values = matrix.contiguous();
  return {static_cast<const char*>(values.const_data_ptr()), values.nbytes()};
}

}  // namespace

void save_gguf_adapter(const std::filesystem::path& path, const Model& model, const Pretrained& source) {
  const auto* decoder = std::get_if<DecoderArgs>(&source.args);
  const std::string architecture = decoder != nullptr ? architecture_of(source, *decoder) : kGpt2Architecture;
  const std::vector<AdapterModule> modules =
      adapter_modules(model, decoder != nullptr ? gguf_names(architecture, *decoder) : name_of_gpt2);
  if (modules.empty()) {
    fail("the model has no adapter that could be saved to {}", path.string());
  }
  if (modules.front().magnitude.defined()) {
    fail("a GGUF adapter cannot hold DoRA's magnitudes. `rhea export` merges the adapter into a GGUF model");
  }
  // The file has one alpha for all, and llama.cpp scales each matrix by alpha / rank.
  const double alpha = modules.front().scale * static_cast<double>(modules.front().down.size(0));
  GgufWriter writer;
  writer.add("general.type", "adapter");
  writer.add("general.architecture", architecture);
  writer.add("adapter.type", "lora");
  writer.add("adapter.lora.alpha", alpha);
  std::vector<at::Tensor> matrices;
  for (const AdapterModule& module : modules) {
    if (module.name.starts_with("per_layer_model_proj.")) {
      log_warning("{}: llama.cpp ignores the adapter of {}. Export the merged model instead", path.string(), module.name);
    }
    const double factor = module.scale * static_cast<double>(module.down.size(0)) / alpha;
    matrices.push_back(module.down);
    matrices.push_back(factor == 1 ? module.up : module.up * factor);
    writer.add_tensor(module.name + ".lora_a", module.down.sizes().vec(), GgmlType::kF32);
    writer.add_tensor(module.name + ".lora_b", module.up.sizes().vec(), GgmlType::kF32);
  }
  try {
    write_whole_file(path, [&](const std::filesystem::path& unfinished) {
      writer.write(unfinished, [&](std::size_t i) { return bytes_of(matrices[i]); });
    });
  } catch (const Error& error) {
    throw WriteError(error.what());
  }
}

}  // namespace rhea
