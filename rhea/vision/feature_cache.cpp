#include "rhea/vision/feature_cache.h"

#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/log.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/storage.h"
#include "rhea/data/pictures/picture_store.h"

#include <ATen/ops/from_blob.h>

namespace rhea {
namespace {

constexpr std::size_t kChecksumBytes = sizeof(std::uint64_t);

std::string checksum_of(std::string_view bytes) {
  const std::uint64_t hash = xxh64(bytes);
  return {reinterpret_cast<const char*>(&hash), kChecksumBytes};
}

// Returns an undefined tensor if the file is missing or corrupt.
at::Tensor read_features(const std::filesystem::path& path, std::int64_t dim) {
  if (!path_exists(path)) {
    return {};
  }
  std::string bytes = read_file(path);
  if (bytes.size() <= kChecksumBytes || !bytes.starts_with(checksum_of(std::string_view(bytes).substr(kChecksumBytes)))) {
    log_warning("{} is corrupt, so its picture is encoded again", path.string());
    return {};
  }
  const auto values = static_cast<std::int64_t>((bytes.size() - kChecksumBytes) / sizeof(float));
  return at::from_blob(&bytes[kChecksumBytes], {values / dim, dim}, at::kFloat).clone();
}

void write_features(const std::filesystem::path& path, const at::Tensor& features) {
  const std::string_view bytes(static_cast<const char*>(features.const_data_ptr()), features.nbytes());
  make_folder(path.parent_path());
  write_file_atomically(path, checksum_of(bytes).append(bytes));
}

}  // namespace

const EncoderWeights& FeatureCache::weights() {
  const std::lock_guard lock(mutex_);
  if (!weights_) {
    weights_ = open_();
  }
  return *weights_;
}

std::uint64_t FeatureCache::encoder_hash() {
  const EncoderWeights& opened = weights();
  const std::lock_guard lock(mutex_);
  if (!hash_) {
    hash_ = opened.hash();
  }
  return *hash_;
}

std::filesystem::path FeatureCache::path_of(const TiledPicture& picture, at::Device device) {
  const char* precision = encodes_in_int16(weights().shape(), device) ? "int16" : "float32";
  return picture_cache_folder() / fmt::format("features/{:016x}-{}/{:015x}-{}x{}", encoder_hash(), precision,
                                              picture.picture.hash, picture.rows, picture.columns);
}

bool FeatureCache::has_file(const TiledPicture& picture, at::Device device) {
  return path_exists(path_of(picture, device));
}

at::Tensor FeatureCache::encode(const TiledPicture& picture, std::string_view bytes, at::Device device) {
  const std::lock_guard lock(encoder_mutex_);
  if (!encoder_) {
    encoder_.emplace(weights(), device);
  }
  return encoder_->encode(picture_codec().decode(bytes), picture).contiguous();
}

at::Tensor FeatureCache::features(const TiledPicture& picture, at::Device device) {
  if (const auto uploaded = find_upload(picture)) {
    return *uploaded;
  }
  const std::filesystem::path path = path_of(picture, device);
  at::Tensor features = read_features(path, weights().output_dim() * (1 + std::ssize(weights().deepstack_layers())));
  if (!features.defined()) {
    features = encode(picture, stored_picture_bytes(picture.picture), device);
    write_features(path, features);
  }
  return features;
}

void FeatureCache::prepare(const std::set<TiledPicture>& pictures, at::Device device,
                           const std::function<void(double)>& on_progress) {
  std::vector<TiledPicture> missing;
  std::ranges::copy_if(pictures, std::back_inserter(missing), [&](const TiledPicture& each) { return !has_file(each, device); });
  if (!missing.empty()) {
    log_info("encoding {} of {} pictures into {}", missing.size(), pictures.size(), picture_cache_folder().string());
  }
  for (std::size_t i = 0; i < missing.size() && !stop_requested(); ++i) {
    on_progress(static_cast<double>(i) / static_cast<double>(missing.size()));
    features(missing[i], device);
  }
}

std::shared_ptr<const at::Tensor> FeatureCache::find_upload(const TiledPicture& picture) {
  const std::lock_guard lock(mutex_);
  return uploads_.contains(picture) ? uploads_.at(picture).lock() : nullptr;
}

std::shared_ptr<const at::Tensor> FeatureCache::upload(const TiledPicture& picture, std::string_view bytes, at::Device device) {
  constexpr std::size_t kRecentUploads = 16;
  if (auto known = find_upload(picture)) {
    return known;
  }
  auto features = std::make_shared<const at::Tensor>(encode(picture, bytes, device));
  const std::lock_guard lock(mutex_);
  if (auto meanwhile = uploads_[picture].lock()) {
    return meanwhile;
  }
  uploads_[picture] = recent_uploads_.emplace_back(features);
  if (recent_uploads_.size() > kRecentUploads) {
    recent_uploads_.pop_front();
  }
  std::erase_if(uploads_, [](const auto& entry) { return entry.second.expired(); });
  return features;
}

}  // namespace rhea
