#include "rhea/eval/pictures/encode_pictures.h"

#include "rhea/core/stop_signal.h"
#include "rhea/data/pictures/picture_store.h"
#include "rhea/eval/scores/task_progress.h"

namespace rhea {

void encode_pictures(const std::set<TiledPicture>& pictures, PictureFeatures& encoder, at::Device device) {
  auto* cache = dynamic_cast<FeatureCache*>(&encoder);
  std::vector<TiledPicture> missing;
  std::ranges::copy_if(pictures, std::back_inserter(missing),
                       [&](const TiledPicture& each) { return cache != nullptr && !cache->has_file(each, device); });
  if (missing.empty()) {
    return;
  }
  log_info("encoding {} of {} pictures into {}", missing.size(), pictures.size(), picture_cache_folder().string());
  TaskProgress progress("encoding pictures");
  for (std::size_t i = 0; i < missing.size() && !stop_requested(); ++i) {
    progress.show(static_cast<double>(i) / static_cast<double>(missing.size()));
    encoder.features(missing[i], device);
  }
}

void add_pictures_of(std::span<const std::int32_t> tokens, std::set<TiledPicture>& pictures) {
  std::ranges::transform(pictures_in(tokens), std::inserter(pictures, pictures.end()), &PictureInTokens::tiled);
}

}  // namespace rhea
