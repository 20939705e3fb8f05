#include "rhea/pretrained/gguf/tensor_types.h"

#include "rhea/core/error.h"
#include "rhea/models/moe_linear.h"
#include "rhea/pretrained/gguf/gguf_family.h"
#include "rhea/pretrained/gguf/latent_tensors.h"
#include "rhea/pretrained/gguf/value_head_order.h"
#include "rhea/pretrained/long_rope.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <vector>

namespace rhea {
namespace {

constexpr std::array<GgufFileType, 8> kGgufFileTypes = {{{GgmlType::kF32, "F32", 0},
                                                         {GgmlType::kF16, "F16", 1},
                                                         {GgmlType::kBF16, "BF16", 32},
                                                         {GgmlType::kQ8_0, "Q8_0", 7},
                                                         {GgmlType::kQ6_K, "Q6_K", 18},
                                                         {GgmlType::kQ5_K, "Q5_K_M", 17},
                                                         {GgmlType::kQ4_K, "Q4_K_M", 15},
                                                         {GgmlType::kQ4_0, "Q4_0", 2}}};

[[noreturn]] void reject_file_type(std::string_view name) {
  fail_usage("type {}: expected F32, F16, BF16, Q8_0, Q6_K, Q5_K_M, Q4_K_M or Q4_0; llama-quantize makes other types from F16",
             name);
}

// What llama.cpp's choice depends on, besides a tensor's name.
struct ModelTraits {
  std::int64_t layers = 0;
  bool is_tied = false;
  bool has_eight_experts = false;
  bool has_4bit_experts = false;
  bool is_70b = false;                     // 80 layers with grouped-query attention
  std::vector<std::string> value_tensors;  // in the order of the layers
};

bool projects_values(std::string_view name) {
  return name.ends_with(".attn_v.weight") || name.ends_with(".attn_qkv.weight");
}

ModelTraits traits_of(const Model& model, const GgufFormat& format) {
  const ModelShape& shape = model.shape();
  ModelTraits traits{.layers = shape.layers,
                     .is_tied = shape.tied,
                     .has_4bit_experts = format.has_4bit_experts,
                     .is_70b = shape.layers == 80 && shape.kv_heads < shape.heads,
                     .value_tensors = {}};
  for (const Parameter& parameter : model.parameters()) {
    const std::string name = name_in_gguf(parameter.name, format);
    if (projects_values(name) && std::ranges::count(traits.value_tensors, name) == 0) {
      traits.value_tensors.push_back(name);
    }
    if (name.ends_with("_exps.weight")) {
      traits.has_eight_experts = parameter.shape[0] == 8;
    }
  }
  return traits;
}

// The first and the last eighth of the layers, and every third between them.
bool gets_more_bits(std::int64_t index, std::int64_t count) {
  return index < count / 8 || index >= 7 * count / 8 || (index - count / 8) % 3 == 2;
}

GgmlType value_projection_type(const std::string& name, const ModelTraits& traits, GgmlType type) {
  if (traits.has_eight_experts) {
    return GgmlType::kQ8_0;
  }
  const auto& all = traits.value_tensors;
  if (gets_more_bits(std::ranges::find(all, name) - all.begin(), std::ssize(all))) {
    return GgmlType::kQ6_K;
  }
  return traits.is_70b && type == GgmlType::kQ4_K ? GgmlType::kQ5_K : type;
}

GgmlType k_mixture_type(const std::string& name, const ModelTraits& traits, GgmlType type) {
  if (name == "output.weight" || (name.ends_with("token_embd.weight") && traits.is_tied)) {
    return GgmlType::kQ6_K;
  }
  if (projects_values(name)) {
    return value_projection_type(name, traits, type);
  }
  if (name.find(".ffn_down") != std::string::npos) {
    const std::int64_t layer = std::stoll(name.substr(std::string_view("blk.").size()));
    return gets_more_bits(layer, traits.layers) ? GgmlType::kQ6_K : type;
  }
  if (traits.has_eight_experts && name.ends_with(".attn_k.weight")) {
    return GgmlType::kQ8_0;
  }
  const bool is_output_projection = name.ends_with(".attn_output.weight");
  return traits.has_eight_experts && is_output_projection && type == GgmlType::kQ4_K ? GgmlType::kQ5_K : type;
}

GgmlType preferred_type(const std::string& name, const ModelTraits& traits, GgmlType type) {
  if (traits.has_4bit_experts && is_quantized(type) && name.ends_with("_exps.weight")) {
    return GgmlType::kQ8_0;
  }
  if (ggml_block(type).elements > ggml_block(GgmlType::kQ4_0).elements) {
    return k_mixture_type(name, traits, type);
  }
  const bool is_table = name.ends_with("token_embd.weight") || name == "output.weight";
  return is_table && type == GgmlType::kQ4_0 ? GgmlType::kQ8_0 : type;  // these suffer most from 4 bits
}

// llama.cpp's substitute for a K-quant, with blocks of 32 and at least as many bits.
GgmlType with_small_blocks(GgmlType type) {
  switch (type) {
    case GgmlType::kQ4_K: return GgmlType::kQ5_0;
    case GgmlType::kQ5_K: return GgmlType::kQ5_1;
    case GgmlType::kQ6_K: return GgmlType::kQ8_0;
    default: return type;
  }
}

// Returns the number of columns that stay together in the file. Blocks must not straddle these, so that a model can compute
// with the very blocks that are written.
std::int64_t contiguous_columns(const Parameter& parameter, const ModelArgs& args, const GgufFormat& format) {
  const auto* decoder = std::get_if<DecoderArgs>(&args);
  if (decoder != nullptr && value_head_order(parameter.name, decoder->delta_net, format.tiles_value_heads).dim == 1) {
    return decoder->delta_net.value_dim;
  }
  return parameter.name.ends_with(kLatentExpansion) ? 1 : parameter.shape.back();  // half of it is transposed
}

// Vectors, learned positions, convolutions and routers.
bool stays_exact(const Parameter& parameter, const std::string& name) {
  return parameter.shape.size() == 1 || name == "position_embd.weight" || parameter.name.ends_with(".conv.weight") ||
         parameter.name.ends_with(".router.weight");
}

GgmlType fitting_type(GgmlType preferred, std::int64_t columns) {
  for (const GgmlType type : {preferred, with_small_blocks(preferred)}) {
    if (columns % ggml_block(type).elements == 0) {
      return type;
    }
  }
  return GgmlType::kF16;
}

}  // namespace

GgufFileType gguf_file_type(GgmlType type) {
  const auto* found = std::ranges::find(kGgufFileTypes, type, &GgufFileType::type);
  if (found == kGgufFileTypes.end()) {
    reject_file_type(ggml_block(type).name);
  }
  return *found;
}

GgufFileType gguf_file_type(std::string_view name) {
  for (const GgufFileType& known : kGgufFileTypes) {
    if (std::ranges::equal(name, known.name, {}, [](unsigned char c) { return std::toupper(c); })) {
      return known;
    }
  }
  reject_file_type(name);
}

TensorTypes gguf_tensor_types(const Pretrained& source, GgmlType type) {
  const ModelArgs args = with_exported_rope_factors(source.args, source);
  const GgufFormat& format = gguf_family(source, args).gguf;
  const auto shapes = build_model(args);
  const ModelTraits traits = traits_of(*shapes, format);
  TensorTypes types;
  for (const Parameter& parameter : shapes->parameters()) {
    const std::string name = name_in_gguf(parameter.name, format);
    types[parameter.name] = stays_exact(parameter, name)
                                ? GgmlType::kF32
                                : fitting_type(preferred_type(name, traits, type), contiguous_columns(parameter, args, format));
  }
  return types;
}

bool could_round_back(const Model& model, const Parameter& parameter, GgmlType type) {
  const auto bits = [](GgmlType each) {
    return 8 * static_cast<double>(ggml_block(each).bytes) / static_cast<double>(ggml_block(each).elements);
  };
  if (!parameter.blocks || !is_quantized(type) || bits(type) < bits(*parameter.blocks)) {
    return false;
  }
  if (const MoeLinear* layer = moe_linear_of(model, parameter)) {
    return layer->addition != nullptr;
  }
  const auto linear = std::ranges::find(model.linears(), &parameter, &Linear::weight);
  return linear != model.linears().end() && linear->addition != nullptr;
}

TensorTypes exported_tensor_types(const Model& model, const Pretrained& source, GgmlType type) {
  TensorTypes types = gguf_tensor_types(source, type);
  for (const auto& layer : moe_linears(model)) {
    for (const Parameter* part : layer->parts) {
      if (part->blocks == GgmlType::kMXFP4 && layer->addition == nullptr && type != GgmlType::kF32) {
        types[part->name] = GgmlType::kMXFP4;
      }
    }
  }
  return types;
}

}  // namespace rhea
