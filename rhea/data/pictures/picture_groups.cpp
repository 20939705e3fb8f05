#include "rhea/data/pictures/picture_groups.h"

#include "rhea/core/hash.h"
#include "rhea/data/loader/record_groups.h"
#include "rhea/data/pictures/picture_datasets.h"

#include <algorithm>

namespace rhea {

std::unordered_map<std::int64_t, std::uint64_t> picture_hashes_of(const TokenCorpus& corpus, std::int64_t item_size) {
  const std::int64_t items = is_picture_token(corpus.vocab_size()) ? corpus.num_documents() / item_size : 0;
  std::vector<std::pair<std::uint64_t, std::int64_t>> shown;  // a picture, and an item
  std::unordered_map<std::uint64_t, std::int64_t> counts;
  for (std::int64_t item = 0; item < items; ++item) {
    for (const PictureInTokens& found : pictures_of_document(corpus, item * item_size)) {
      ++counts[shown.emplace_back(xxh64(found.tiled.picture.tag()), item).first];
    }
  }
  std::erase_if(shown, [&](const auto& entry) { return 2 * counts[entry.first] > items; });
  std::ranges::sort(shown);
  std::unordered_map<std::int64_t, std::uint64_t> smallest;
  RecordGroups groups(items);
  for (std::size_t i = 0; i < shown.size(); ++i) {
    const auto [hash, item] = shown[i];
    smallest.try_emplace(item, hash);
    if (i > 0 && shown[i - 1].first == hash) {
      groups.join(shown[i - 1].second, item);
    }
  }
  const auto hash_of = [&smallest](std::size_t item) -> std::uint64_t& { return smallest.at(static_cast<std::int64_t>(item)); };
  for (const std::vector<std::size_t>& members : groups.members_by_root()) {
    if (members.size() > 1 && 2 * std::ssize(members) <= items) {
      const std::uint64_t of_group = hash_of(std::ranges::min(members, {}, hash_of));
      for (const std::size_t item : members) {
        hash_of(item) = of_group;
      }
    }
  }
  return smallest;
}

}  // namespace rhea
