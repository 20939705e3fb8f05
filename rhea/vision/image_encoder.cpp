#include "rhea/vision/image_encoder.h"

#include "rhea/checkpoint/mapped_pages.h"
#include "rhea/ops/activation.h"
#include "rhea/ops/cpu/self_check/checked_kernels.h"
#include "rhea/ops/linear.h"
#include "rhea/ops/norm.h"
#include "rhea/ops/panel_cache.h"
#include "rhea/ops/rotary_embedding.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/from_blob.h>
#include <ATen/ops/gelu.h>
#include <ATen/ops/outer.h>
#include <ATen/ops/pow.h>
#include <ATen/ops/scaled_dot_product_attention.h>
#include <ATen/ops/tensor.h>
#include <ATen/ops/upsample_bilinear2d.h>
#include <c10/core/GradMode.h>
#include <fmt/format.h>

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

// Returns [height, width, 3] uint8.
at::Tensor tensor_of(Pixels pixels) {
  return at::from_blob(pixels.rgb.data(), {pixels.height, pixels.width, 3}, at::kByte).clone();
}

// Returns [patches, head_dim / 2]. Half of the frequencies follow a patch's row, and half its column.
at::Tensor patch_angles(const EncoderShape& shape, std::int64_t rows, std::int64_t columns) {
  const std::int64_t count = shape.dim / shape.heads / 4;
  const at::Tensor frequencies = at::pow(shape.rope_theta, at::arange(count, at::kFloat) / -count);
  const at::Tensor patches = at::arange(rows * columns, at::kFloat);
  return at::cat({at::outer(patches.div(columns, "floor"), frequencies), at::outer(patches.remainder(columns), frequencies)}, 1);
}

// Stretches a square table [side * side, dim] to [rows * columns, dim].
at::Tensor stretched_positions(const at::Tensor& table, std::int64_t rows, std::int64_t columns) {
  const std::int64_t side = std::llround(std::sqrt(table.size(0)));
  if (rows == side && columns == side) {
    return table;
  }
  const at::Tensor square = table.view({1, side, side, -1}).permute({0, 3, 1, 2});
  return at::upsample_bilinear2d(square, {rows, columns}, /*align_corners=*/true).permute({0, 2, 3, 1}).flatten(0, 2);
}

}  // namespace

bool encodes_in_int16(const EncoderShape& shape, at::Device device) {
  return device.is_cpu() && shape.dim >= ops::kLeastIntegerWidth &&
         ops::cpu::checked_kernel(ops::MatmulFormat::kInt16) != nullptr;
}

ImageEncoder::ImageEncoder(const EncoderWeights& weights, at::Device device) : stored_(&weights), device_(device) {
  const PageUnmapper unmap;
  for (const auto& [name, values] : weights.tensors()) {
    const bool is_matrix_of_layer = name.starts_with("v.blk.") && values.dim() == 2;
    if (is_matrix_of_layer && encodes_in_int16(weights.shape(), device) && ops::Weight(values).has_kernels()) {
      ops::Weight& packed = packed_[name] = values;
      packed.formats = {.forward = ops::MatmulFormat::kInt16, .is_for_inference = true};
      packed.panels = std::make_shared<ops::PanelCache>(ops::PanelCache::Options{.release_source = unmap});
      packed.panels->follow(values);
    } else if (values.dim() == 5) {
      floats_[name] = values.to(device, at::kFloat).sum(2);  // Qwen sees a picture as a video of equal frames
    } else {
      floats_[name] = values.to(device, at::kFloat);
    }
    unmap(values);
  }
}

at::Tensor ImageEncoder::encode(const Pixels& pixels, const TiledPicture& picture) const {
  const c10::NoGradGuard no_grad;
  if (stored_->has_tiles() && picture.rows * picture.columns > 1) {
    return encode_tiles(pixels, picture).cpu();
  }
  const int cell = stored_->processor().cell_pixels;
  const ResizeFilter filter = stored_->has_tiles() ? ResizeFilter::kLanczos : ResizeFilter::kBicubic;
  return encode_view(tensor_of(picture_codec().resize(pixels, picture.columns * cell, picture.rows * cell, filter))).cpu();
}

// The tiles come row by row, and then an overview.
at::Tensor ImageEncoder::encode_tiles(const Pixels& pixels, const TiledPicture& picture) const {
  const auto resized = [](const Pixels& from, PixelSize size) {
    return picture_codec().resize(from, size.width, size.height, ResizeFilter::kLanczos);
  };
  const int tile = stored_->processor().cell_pixels;
  const Pixels scaled = resized(pixels, with_longest_edge(picture.picture, tile * std::max(picture.rows, picture.columns)));
  const Pixels stretched = resized(scaled, {picture.columns * tile, picture.rows * tile});
  std::vector<at::Tensor> features;
  for (const at::Tensor& row : tensor_of(stretched).split(tile, 0)) {
    for (const at::Tensor& view : row.split(tile, 1)) {
      features.push_back(encode_view(view));
    }
  }
  features.push_back(encode_view(tensor_of(resized(stretched, {tile, tile}))));
  return at::cat(features);
}

at::Tensor ImageEncoder::encode_view(const at::Tensor& pixels) const {
  const EncoderShape& shape = stored_->shape();
  const std::int64_t rows = pixels.size(0) / shape.patch_pixels;
  const std::int64_t columns = pixels.size(1) / shape.patch_pixels;
  const at::Tensor angles = stored_->has_tiles() ? at::Tensor() : patch_angles(shape, rows, columns).to(device_);
  const auto merged = [&, side = shape.merged_patches](const at::Tensor& patches) {
    return patches.view({rows / side, side, columns / side, side * shape.dim})
        .transpose(1, 2)
        .reshape({-1, side * side * shape.dim});
  };
  const std::vector<std::int64_t> deepstack = stored_->deepstack_layers();
  std::vector<at::Tensor> levels(1);
  at::Tensor x = embed(pixels, rows, columns);
  for (std::int64_t i = 0; i < shape.layers; ++i) {
    const std::string layer = fmt::format("v.blk.{}.", i);
    x += attend(norm(x, layer + "ln1"), layer, angles);
    x += linear(ops::gelu_tanh(linear(norm(x, layer + "ln2"), layer + "ffn_up")).tensor, layer + "ffn_down");
    if (std::ranges::binary_search(deepstack, i)) {
      const std::string merger = fmt::format("v.deepstack.{}.", i);
      levels.push_back(linear(at::gelu(linear(norm(merged(x), merger + "norm"), merger + "fc1")), merger + "fc2"));
    }
  }
  const at::Tensor last = merged(norm(x, "v.post_ln"));
  levels.front() = stored_->has_tiles() ? linear(last, "mm.model.fc") : linear(at::gelu(linear(last, "mm.0")), "mm.2");
  return at::cat(levels, 1);
}

at::Tensor ImageEncoder::embed(const at::Tensor& pixels, std::int64_t rows, std::int64_t columns) const {
  const ImageProcessor& processor = stored_->processor();
  const std::int64_t side = stored_->shape().patch_pixels;
  const at::Tensor mean = at::tensor(at::ArrayRef<float>(processor.mean));
  const at::Tensor normalized = (pixels.to(at::kFloat) / 255 - mean) / at::tensor(at::ArrayRef<float>(processor.deviation));
  const at::Tensor patches = normalized.unfold(0, side, side).unfold(1, side, side).reshape({rows * columns, -1});
  return linear(patches.to(device_), "v.patch_embd") + stretched_positions(weight("v.position_embd.weight"), rows, columns);
}

at::Tensor ImageEncoder::attend(const at::Tensor& x, const std::string& layer, const at::Tensor& angles) const {
  std::vector<at::Tensor> inputs;
  if (stored_->has_tiles()) {
    inputs = {linear(x, layer + "attn_q"), linear(x, layer + "attn_k"), linear(x, layer + "attn_v")};
  } else {
    inputs = linear(x, layer + "attn_qkv").chunk(3, 1);
  }
  const auto heads = [&](std::size_t input, bool rotates) {
    at::Tensor split = inputs[input].unflatten(1, {stored_->shape().heads, -1}).unsqueeze(0);
    if (rotates && angles.defined()) {
      split = ops::rotary_embedding(split, angles.cos(), angles.sin(), {}, 0, ops::RopeLayout::kHalves);
    }
    return split.transpose(1, 2).contiguous();
  };
  const at::Tensor attended = at::scaled_dot_product_attention(heads(0, true), heads(1, true), heads(2, false));
  return linear(attended.transpose(1, 2).reshape(x.sizes()), layer + "attn_out");
}

at::Tensor ImageEncoder::linear(const at::Tensor& x, const std::string& name) const {
  if (const auto packed = packed_.find(name + ".weight"); packed != packed_.end()) {
    return ops::linear(x, packed->second, weight(name + ".bias"));
  }
  return ops::linear(x, weight(name + ".weight").flatten(1), name == "mm.model.fc" ? at::Tensor() : weight(name + ".bias"));
}

at::Tensor ImageEncoder::norm(const at::Tensor& x, const std::string& name) const {
  return ops::layer_norm(x, weight(name + ".weight"), weight(name + ".bias"), stored_->shape().norm_eps).tensor;
}

const at::Tensor& ImageEncoder::weight(const std::string& name) const {
  return floats_.contains(name) ? floats_.at(name) : stored_->tensor(name);  // which reports it as missing
}

}  // namespace rhea
