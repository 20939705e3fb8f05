// Fills the cache of features ahead of the model's passes, which would encode pictures without a sign of progress.
#pragma once

#include "rhea/vision/feature_cache.h"

#include <set>

namespace rhea {

// Leaves out those that are cached, and does nothing for another kind of encoder. Returns early if the program is asked to stop.
void encode_pictures(const std::set<TiledPicture>& pictures, PictureFeatures& encoder, at::Device device);

void add_pictures_of(std::span<const std::int32_t> tokens, std::set<TiledPicture>& pictures);

}  // namespace rhea
