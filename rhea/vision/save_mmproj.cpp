#include "rhea/vision/save_mmproj.h"

#include "rhea/core/gguf_writer.h"

#include <cmath>

namespace rhea {
namespace {

void add_encoder_keys(GgufWriter& writer, const EncoderWeights& weights, const ImageProcessor& trained) {
  const auto add_count = [&writer](const std::string& key, auto count) {
    writer.add("clip.vision." + key, static_cast<std::uint32_t>(count));
  };
  const EncoderShape& shape = weights.shape();
  writer.add("general.architecture", "clip");
  writer.add("general.type", "mmproj");
  writer.add("clip.has_vision_encoder", true);
  writer.add("clip.use_gelu", true);
  writer.add("clip.vision.attention.layer_norm_epsilon", shape.norm_eps);
  writer.add("clip.vision.image_mean", std::span<const float>(trained.mean));
  writer.add("clip.vision.image_std", std::span<const float>(trained.deviation));
  add_count("patch_size", shape.patch_pixels);
  add_count("embedding_length", shape.dim);
  add_count("feed_forward_length", weights.tensor("v.blk.0.ffn_up.weight").size(0));
  add_count("block_count", shape.layers);
  add_count("attention.head_count", shape.heads);
  add_count("projection_dim", weights.output_dim());
  if (weights.has_tiles()) {
    writer.add("clip.projector_type", "idefics3");
    add_count("image_size", trained.cell_pixels);
    add_count("projector.scale_factor", shape.merged_patches);
    add_count("preproc_image_size", trained.tiles_per_edge * trained.cell_pixels);
  } else {
    writer.add("clip.projector_type", "qwen3vl_merger");
    add_count("image_size", std::llround(std::sqrt(weights.tensor("v.position_embd.weight").size(0))) * shape.patch_pixels);
    add_count("spatial_merge_size", shape.merged_patches);
    std::vector<bool> has_merger(shape.layers);
    for (const std::int64_t layer : weights.deepstack_layers()) {
      has_merger[layer] = true;
    }
    writer.add("clip.vision.is_deepstack_layers", has_merger);
  }
}

// llama.cpp has a kernel for each of the two frames of Qwen's patches.
std::vector<NamedTensor> mmproj_tensors(const EncoderWeights& weights) {
  std::vector<NamedTensor> tensors;
  for (const auto& [name, values] : weights.tensors()) {
    if (values.dim() == 5) {
      tensors.push_back({name, values.select(2, 0)});
      tensors.push_back({name + ".1", values.select(2, 1)});
    } else {
      tensors.push_back({name, values});
    }
  }
  return tensors;
}

bool is_stored_as_half(const NamedTensor& named) {
  return named.tensor.dim() == 2 && named.name != "v.position_embd.weight";
}

}  // namespace

void save_mmproj(const std::filesystem::path& path, const EncoderWeights& weights, const ImageProcessor& trained) {
  GgufWriter writer;
  add_encoder_keys(writer, weights, trained);
  const std::vector<NamedTensor> tensors = mmproj_tensors(weights);
  for (const NamedTensor& named : tensors) {
    writer.add_tensor(named.name, named.tensor.sizes().vec(), is_stored_as_half(named) ? GgmlType::kF16 : GgmlType::kF32);
  }
  writer.write(path, [&tensors](std::size_t i) {
    const at::Tensor values = tensors[i].tensor.to(is_stored_as_half(tensors[i]) ? at::kHalf : at::kFloat).contiguous();
    return std::string(static_cast<const char*>(values.const_data_ptr()), values.nbytes());
  });
}

}  // namespace rhea
