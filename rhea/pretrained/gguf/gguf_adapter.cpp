#include "rhea/checkpoint/write_folder.h"
#include "rhea/core/error.h"
#include "rhea/core/gguf_writer.h"
#include "rhea/core/log.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/pretrained/gguf/gguf_family.h"
#include "rhea/pretrained/gguf/value_head_order.h"
#include "rhea/pretrained/gguf/write_error.h"

#include <ATen/TensorOperators.h>

#include <string>
#include <utility>
#include <variant>

namespace rhea {
namespace {

ModulePart gguf_part(const std::string& layer, const GgufFormat& format, const ModelArgs& args) {
  ModulePart part{.module = name_in_gguf(layer + ".weight", format)};
  if (const auto* decoder = std::get_if<DecoderArgs>(&args)) {
    const bool is_rotated = layer.ends_with("attention.wq") || layer.ends_with("attention.wk");
    const IndexOrder order = value_head_order(layer, decoder->delta_net, /*to_tiled=*/true);
    part.head_dim = is_rotated && format.rope_layout != decoder->rope_layout ? decoder->head_dim : 0;
    part.layout = format.rope_layout;
    part.order = order.index;
    part.order_dim = order.dim;
  }
  return part;
}

// llama.cpp wants the adapter to have the architecture of its base, and a GGUF base need not have the one that Rhea would write.
std::pair<std::string, const GgufFormat&> format_of_base(const Pretrained& source) {
  if (is_gguf(source.tokenizer)) {
    const GgufFile base(source.tokenizer);
    return {std::string(base["general.architecture"].string()), family_of_gguf(base).gguf};
  }
  const GgufFormat& format = gguf_family(source, source.args).gguf;
  return {std::string(format.architecture), format};
}

std::string bytes_of(const at::Tensor& matrix) {
  const at::Tensor values = matrix.contiguous();
  return {static_cast<const char*>(values.const_data_ptr()), values.nbytes()};
}

}  // namespace

void save_gguf_adapter(const std::filesystem::path& path, const Model& model, const Pretrained& source) {
  const auto [architecture, format] = format_of_base(source);
  const std::vector<AdapterModule> modules = adapter_modules(
      model, [&source, &format = format](const std::string& layer) { return gguf_part(layer, format, source.args); });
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
    if (module.name == format.ignores_adapter_of) {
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
