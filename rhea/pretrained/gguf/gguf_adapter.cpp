#include "rhea/checkpoint/write_folder.h"
#include "rhea/core/error.h"
#include "rhea/core/gguf_writer.h"
#include "rhea/models/moe_linear.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/pretrained/gguf/gguf_family.h"
#include "rhea/pretrained/gguf/value_head_order.h"
#include "rhea/pretrained/gguf/write_error.h"

#include <ATen/TensorOperators.h>

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

namespace rhea {
namespace {

ModulePart gguf_part(const std::string& layer, const GgufFormat& format, const ModelArgs& args) {
  ModulePart part{.module = name_in_gguf(layer + ".weight", format)};
  if (const auto* decoder = std::get_if<DecoderArgs>(&args)) {
    const bool is_rotated = layer.ends_with("attention.wq") || layer.ends_with("attention.wk");
    const IndexOrder order = format.tiles_value_heads ? value_head_order(layer, decoder->delta_net, /*to_tiled=*/true)
                                                      : fused_head_order(part.module, args);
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

bool has_fused_experts(const GgufFile& file) {
  return std::ranges::any_of(file.tensors(), [](const auto& entry) { return entry.first.ends_with(".ffn_gate_up_exps.weight"); });
}

// Gemma 4 scales each expert's output. llama.cpp does so before it adds the adapter, so B must hold that scale.
at::Tensor with_expert_scales(const Model& model, const AdapterModule& module) {
  constexpr std::string_view kDownProjection = "experts.down_proj";
  if (!module.name.ends_with(kDownProjection)) {
    return module.up;
  }
  const std::string name = module.name.substr(0, module.name.size() - kDownProjection.size()) + "expert_scale.weight";
  const auto scales = std::ranges::find(model.parameters(), name, &Parameter::name);
  return scales == model.parameters().end() ? module.up : module.up * scales->tensor.detach().cpu().view({-1, 1, 1});
}

// llama.cpp adapts gate and up separately, unless the base has them fused.
std::vector<AdapterModule> gguf_modules(const Model& model, const Pretrained& source, const GgufFormat& format) {
  const auto layer_named = [&model](const std::string& name) {
    return std::ranges::find_if(moe_linears(model), [&name](const auto& layer) { return layer->name == name; });
  };
  const auto names = [&](const std::string& layer) {
    return layer_named(layer) != moe_linears(model).end() ? ModulePart{.module = layer} : gguf_part(layer, format, source.args);
  };
  const bool is_fused = is_gguf(source.tokenizer) && has_fused_experts(GgufFile(source.tokenizer));
  std::vector<AdapterModule> modules;
  for (const AdapterModule& module : adapter_modules(model, names)) {
    const auto layer = layer_named(module.name);
    if (layer == moe_linears(model).end()) {
      modules.push_back(module);
      continue;
    }
    const std::vector<Parameter*>& parts = (*layer)->parts;
    if (is_fused && parts.size() == 2) {
      std::string name = name_in_gguf(parts.front()->name, format);
      modules.push_back({name.insert(name.rfind("_exps"), "_up"), module.down, module.up, module.scale});
      continue;
    }
    const std::vector<at::Tensor> ups = with_expert_scales(model, module).chunk(std::ssize(parts), -2);
    for (std::size_t i = 0; i < parts.size(); ++i) {
      modules.push_back({name_in_gguf(parts[i]->name, format), module.down, ups[i], module.scale});
    }
  }
  return modules;
}

bool has_latent_adapter(const Model& model) {
  const auto is_adapted = [](const Linear& linear) { return linear.addition && linear.name.find(".mla.") != std::string::npos; };
  return std::ranges::any_of(model.linears(), is_adapted);
}

std::string bytes_of(const at::Tensor& matrix) {
  const at::Tensor values = matrix.contiguous();
  return {static_cast<const char*>(values.const_data_ptr()), values.nbytes()};
}

}  // namespace

void save_gguf_adapter(const std::filesystem::path& path, const Model& model, const Pretrained& source) {
  const auto [architecture, format] = format_of_base(source);
  const std::vector<AdapterModule> modules = gguf_modules(model, source, format);
  if (modules.empty()) {
    fail("the model has no adapter that could be saved to {}", path.string());
  }
  if (modules.front().magnitude.defined()) {
    fail("a GGUF adapter cannot hold DoRA's magnitudes. `rhea export` merges the adapter into a GGUF model");
  }
  if (has_latent_adapter(model)) {
    fail("llama.cpp ignores adapters on latent attention. `rhea export` merges the adapter into a GGUF model");
  }
  // The file has one alpha for all, and llama.cpp scales each matrix by alpha / rank.
  const double alpha = modules.front().scale * static_cast<double>(modules.front().down.size(-2));
  GgufWriter writer;
  writer.add("general.type", "adapter");
  writer.add("general.architecture", architecture);
  writer.add("adapter.type", "lora");
  writer.add("adapter.lora.alpha", alpha);
  std::vector<at::Tensor> matrices;
  for (const AdapterModule& module : modules) {
    if (module.name == format.ignores_adapter_of) {
      fail("llama.cpp ignores the adapter of {}. `rhea export` merges the adapter into a GGUF model", module.name);
    }
    const double factor = module.scale * static_cast<double>(module.down.size(-2)) / alpha;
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
