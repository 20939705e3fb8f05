#include "rhea/data/pictures/picture_copies.h"

#include "rhea/core/hash.h"
#include "rhea/core/stop_signal.h"
#include "rhea/data/pictures/picture_codec.h"
#include "rhea/data/pictures/picture_store.h"

#include <map>

namespace rhea {

std::set<Picture> with_copies_among(const std::set<Picture>& scored, std::set<Picture> trained) {
  const auto hash_of_pixels = [](const Picture& picture) {
    throw_if_stop_requested();
    const Pixels pixels = picture_codec().decode(stored_picture_bytes(picture));
    return xxh64({reinterpret_cast<const char*>(pixels.rgb.data()), pixels.rgb.size()});
  };
  std::map<std::pair<int, int>, std::map<std::uint64_t, std::set<Picture>>> by_size;
  for (const Picture& picture : scored) {
    by_size[{picture.width, picture.height}][hash_of_pixels(picture)].insert(picture);
  }
  std::set<Picture> copies;
  for (const Picture& picture : trained) {
    if (const auto same_size = by_size.find({picture.width, picture.height}); same_size != by_size.end()) {
      copies.merge(same_size->second[hash_of_pixels(picture)]);
    }
  }
  trained.merge(copies);
  return trained;
}

}  // namespace rhea
