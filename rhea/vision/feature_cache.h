// Encodes each picture once. Its features stay in picture_cache_folder(), as features/ENCODER-PRECISION/HASH-ROWSxCOLUMNS: the
// xxHash of the rest in 8 bytes, and fp32 [tokens, dim]. A corrupt file is written again.
#pragma once

#include "rhea/vision/image_encoder.h"

#include <deque>
#include <mutex>

namespace rhea {

class FeatureCache : public PictureFeatures {
 public:
  // Calls `open` at the first picture, and loads the encoder at the first one that is not cached.
  explicit FeatureCache(std::function<EncoderWeights()> open) : open_(std::move(open)) {}

  at::Tensor features(const TiledPicture& picture, at::Device device) override;
  std::shared_ptr<const at::Tensor> upload(const TiledPicture& picture, std::string_view bytes, at::Device device) override;
  std::optional<RopeSections> rope_sections() override { return weights().decoder_rope(); }

  void prepare(const std::set<TiledPicture>& pictures, at::Device device,
               const std::function<void(double)>& on_progress) override;

  std::uint64_t encoder_hash();

 private:
  bool has_file(const TiledPicture& picture, at::Device device);
  const EncoderWeights& weights();
  std::filesystem::path path_of(const TiledPicture& picture, at::Device device);
  std::shared_ptr<const at::Tensor> find_upload(const TiledPicture& picture);
  at::Tensor encode(const TiledPicture& picture, std::string_view bytes, at::Device device);

  std::function<EncoderWeights()> open_;
  std::mutex mutex_;  // is not held while encoding, so that an upload never holds up the engine
  std::optional<EncoderWeights> weights_;
  std::optional<std::uint64_t> hash_;
  std::map<TiledPicture, std::weak_ptr<const at::Tensor>> uploads_;
  std::deque<std::shared_ptr<const at::Tensor>> recent_uploads_;  // a chat sends its pictures again with each turn
  std::mutex encoder_mutex_;
  std::optional<ImageEncoder> encoder_;
};

}  // namespace rhea
