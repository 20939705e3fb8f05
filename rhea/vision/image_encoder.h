// A frozen vision transformer with its connector: SmolVLM's SigLIP, or that of Qwen3-VL and Qwen3.5.
#pragma once

#include "rhea/data/pictures/picture_codec.h"
#include "rhea/ops/weight.h"
#include "rhea/vision/encoder_weights.h"

namespace rhea {

// Tells whether the layers' matmuls are int16, which changes the features by about 0.05 %. Otherwise all is fp32.
bool encodes_in_int16(const EncoderShape& shape, at::Device device);

class ImageEncoder {
 public:
  // The weights must outlive it.
  ImageEncoder(const EncoderWeights& weights, at::Device device);

  // Returns what PictureFeatures::features() does.
  [[nodiscard]] at::Tensor encode(const Pixels& pixels, const TiledPicture& picture) const;

 private:
  [[nodiscard]] at::Tensor encode_tiles(const Pixels& pixels, const TiledPicture& picture) const;
  [[nodiscard]] at::Tensor encode_view(const at::Tensor& pixels) const;
  [[nodiscard]] at::Tensor embed(const at::Tensor& pixels, std::int64_t rows, std::int64_t columns) const;
  [[nodiscard]] at::Tensor attend(const at::Tensor& x, const std::string& layer, const at::Tensor& angles) const;
  [[nodiscard]] at::Tensor linear(const at::Tensor& x, const std::string& name) const;
  [[nodiscard]] at::Tensor norm(const at::Tensor& x, const std::string& name) const;
  [[nodiscard]] const at::Tensor& weight(const std::string& name) const;

  const EncoderWeights* stored_;
  at::Device device_;
  std::map<std::string, at::Tensor> floats_;
  std::map<std::string, ops::Weight> packed_;
};

}  // namespace rhea
