// The image encoder and connector in a Hugging Face folder of SmolVLM, Qwen3-VL or Qwen3.5.
#pragma once

#include "rhea/models/pictures/picture_inputs.h"
#include "rhea/optim/named_tensor.h"
#include "rhea/tokenizers/pictures/image_processor.h"

namespace rhea {

struct EncoderShape {
  std::int64_t dim = 0;
  std::int64_t layers = 0;
  std::int64_t heads = 0;
  std::int64_t patch_pixels = 0;
  std::int64_t merged_patches = 0;  // along each side of a token
  double norm_eps = 1e-6;
  double rope_theta = 10000;
};

class EncoderWeights {
 public:
  // Maps the files. Throws Error for an encoder that Rhea does not compute.
  EncoderWeights(const std::filesystem::path& folder, const std::vector<std::filesystem::path>& files);

  [[nodiscard]] const ImageProcessor& processor() const { return *processor_; }
  [[nodiscard]] bool has_tiles() const { return processor_->kind == ImageProcessor::Kind::kTiles; }
  [[nodiscard]] const EncoderShape& shape() const { return shape_; }
  [[nodiscard]] const std::optional<RopeSections>& decoder_rope() const { return decoder_rope_; }
  [[nodiscard]] std::int64_t output_dim() const { return tensor(has_tiles() ? "mm.model.fc.weight" : "mm.2.weight").size(0); }
  // Returns the layers with a DeepStack merger, ascending.
  [[nodiscard]] std::vector<std::int64_t> deepstack_layers() const;

  // Returns the tensors under llama.cpp's names, which the families share.
  [[nodiscard]] const std::map<std::string, at::Tensor>& tensors() const { return tensors_; }
  [[nodiscard]] const at::Tensor& tensor(const std::string& name) const;

  // Hashes all that the features depend on, apart from the picture and its grid. Reads the weights.
  [[nodiscard]] std::uint64_t hash() const;

 private:
  std::filesystem::path folder_;
  std::shared_ptr<const ImageProcessor> processor_;
  EncoderShape shape_;
  std::optional<RopeSections> decoder_rope_;
  std::map<std::string, at::Tensor> tensors_;
};

}  // namespace rhea
