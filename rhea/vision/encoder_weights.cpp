#include "rhea/vision/encoder_weights.h"

#include "rhea/checkpoint/mapped_pages.h"
#include "rhea/checkpoint/safetensors.h"
#include "rhea/core/hash.h"
#include "rhea/core/json_view.h"
#include "rhea/tokenizers/text/pattern.h"

#include <fmt/ranges.h>

namespace rhea {
namespace {

// In the order in which they are replaced.
constexpr auto kCommonNames = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"model.connector.modality_projection.proj", "mm.model.fc"},
    {"model.vision_model.embeddings.patch_embedding", "v.patch_embd"},
    {"model.vision_model.embeddings.position_embedding", "v.position_embd"},
    {"model.vision_model.post_layernorm", "v.post_ln"},
    {"model.vision_model.encoder.layers", "v.blk"},
    {"self_attn.", "attn_"},
    {"_proj.", "."},
    {"layer_norm", "ln"},
    {"mlp.fc1", "ffn_up"},
    {"mlp.fc2", "ffn_down"},

    {"model.visual.merger.linear_fc1", "mm.0"},
    {"model.visual.merger.linear_fc2", "mm.2"},
    {"model.visual.merger.norm", "v.post_ln"},
    {"model.visual.patch_embed.proj", "v.patch_embd"},
    {"model.visual.pos_embed", "v.position_embd"},
    {"model.visual.blocks", "v.blk"},
    {"attn.qkv", "attn_qkv"},
    {"attn.proj", "attn_out"},
    {".norm", ".ln"},
    {"mlp.linear_fc1", "ffn_up"},
    {"mlp.linear_fc2", "ffn_down"},
});

// transformers numbers the DeepStack mergers, and llama.cpp names them after their layers.
std::string deepstack_name(std::string name, const JsonView& vision) {
  constexpr const char* kLayers = "deepstack_visual_indexes";
  const std::vector<std::int64_t> layers = vision.has(kLayers) ? vision[kLayers].shape() : std::vector<std::int64_t>{8, 16, 24};
  for (std::size_t i = 0; i < layers.size(); ++i) {
    replace_all(name, fmt::format("model.visual.deepstack_merger_list.{}.", i), fmt::format("v.deepstack.{}.", layers[i]));
  }
  replace_all(name, "linear_fc", "fc");
  return name.starts_with("v.") ? name : "";
}

// Returns an empty name for a tensor of the decoder.
std::string common_encoder_name(std::string name, const JsonView& vision) {
  if (name.starts_with("model.visual.deepstack")) {
    return deepstack_name(name, vision);
  }
  for (const auto& [published, common] : kCommonNames) {
    replace_all(name, published, common);
  }
  return name.starts_with("v.") || name.starts_with("mm.") ? name : "";
}

std::int64_t count_or(const JsonView& config, std::string_view name, std::int64_t otherwise) {
  return config.has(name) ? config[name].integer(1, 1 << 16) : otherwise;
}

EncoderShape read_smolvlm_shape(const JsonView& config) {
  const JsonView vision = config["vision_config"];
  EncoderShape shape{.dim = count_or(vision, "hidden_size", 1152),
                     .layers = count_or(vision, "num_hidden_layers", 12),
                     .heads = count_or(vision, "num_attention_heads", 16),
                     .patch_pixels = count_or(vision, "patch_size", 32),
                     .merged_patches = count_or(config, "scale_factor", 2)};
  if (vision.has("layer_norm_eps")) {
    shape.norm_eps = vision["layer_norm_eps"].number();
  }
  return shape;
}

EncoderShape read_qwen_shape(const JsonView& config) {
  const JsonView vision = config["vision_config"];
  EncoderShape shape{.dim = count_or(vision, "hidden_size", 1152),
                     .layers = count_or(vision, "depth", 27),
                     .heads = count_or(vision, "num_heads", 16),
                     .patch_pixels = count_or(vision, "patch_size", 16),
                     .merged_patches = count_or(vision, "spatial_merge_size", 2)};
  if (vision.has("rope_parameters")) {
    shape.rope_theta = vision["rope_parameters"]["rope_theta"].number();
  }
  return shape;
}

RopeSections read_rope_sections(const JsonView& text) {
  RopeSections sections = text.string("model_type", "") == "qwen3_vl_text" ? RopeSections{24, 20, 20} : RopeSections{11, 11, 10};
  for (const char* name : {"rope_scaling", "rope_parameters"}) {
    if (text.has(name) && text[name].has("mrope_section")) {
      const std::vector<std::int64_t> listed = text[name]["mrope_section"].shape();
      if (listed.size() != sections.size()) {
        text[name]["mrope_section"].refuse("expected three numbers");
      }
      std::ranges::copy(listed, sections.begin());
    }
  }
  return sections;
}

bool fits_processor(const EncoderWeights& weights) {
  const std::int64_t patches = weights.processor().cell_pixels / weights.shape().patch_pixels;
  const std::int64_t merged = weights.shape().merged_patches;
  const bool has_positions = !weights.has_tiles() || weights.tensor("v.position_embd.weight").size(0) == patches * patches;
  return has_positions && patches * patches == weights.processor().cell_tokens * merged * merged;
}

}  // namespace

EncoderWeights::EncoderWeights(const std::filesystem::path& folder, const std::vector<std::filesystem::path>& files)
    : folder_(folder), processor_(read_image_processor(folder)) {
  if (processor_ == nullptr) {
    fail("{}: pictures need the model's {} and {}, with their published settings", folder.string(), kImageProcessorName,
         kProcessorName);
  }
  const JsonFile file(folder / "config.json");
  const JsonView& config = file.top();
  if (config["vision_config"].string("hidden_act", "gelu_pytorch_tanh") != "gelu_pytorch_tanh") {
    config["vision_config"]["hidden_act"].refuse("only gelu_pytorch_tanh is supported");
  }
  if (has_tiles()) {
    shape_ = read_smolvlm_shape(config);
  } else {
    shape_ = read_qwen_shape(config);
    decoder_rope_ = read_rope_sections(config["text_config"]);
  }
  for (const std::filesystem::path& path : files) {
    const SafetensorsFile shard(path);
    for (const auto& [name, entry] : shard.entries()) {
      if (const std::string common = common_encoder_name(name, config["vision_config"]); !common.empty()) {
        tensors_[common] = shard.view(name);
      }
    }
  }
  const bool fits_decoder = count_or(config["text_config"], "hidden_size", output_dim()) == output_dim();
  if (!fits_decoder || tensor("v.patch_embd.weight").size(0) != shape_.dim || shape_.dim % shape_.heads != 0 ||
      !fits_processor(*this)) {
    fail("{}: the sizes of the image encoder, its config.json and its processor do not fit together", folder.string());
  }
}

const at::Tensor& EncoderWeights::tensor(const std::string& name) const {
  if (!tensors_.contains(name)) {
    fail("{}: the image encoder lacks the tensor that llama.cpp calls {}", folder_.string(), name);
  }
  return tensors_.at(name);
}

std::vector<std::int64_t> EncoderWeights::deepstack_layers() const {
  std::vector<std::int64_t> layers;
  for (std::int64_t layer = 0; layer < shape_.layers; ++layer) {
    if (tensors_.contains(fmt::format("v.deepstack.{}.fc2.weight", layer))) {
      layers.push_back(layer);
    }
  }
  return layers;
}

std::uint64_t EncoderWeights::hash() const {
  const std::string settings =
      fmt::format("{} {} {} {} {} {} {}{}", shape_.layers, shape_.heads, shape_.norm_eps, shape_.rope_theta,
                  processor_->cell_pixels, processor_->mean, processor_->deviation, fmt::join(deepstack_layers(), " "));
  const PageUnmapper unmap;
  Xxh64 hash;
  hash.update(settings.data(), settings.size());
  for (const auto& [name, values] : tensors_) {
    hash.update(values.const_data_ptr(), values.nbytes());
    unmap(values);
  }
  return hash.digest();
}

}  // namespace rhea
