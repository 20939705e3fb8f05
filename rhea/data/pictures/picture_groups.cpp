#include "rhea/data/pictures/picture_groups.h"

#include "rhea/core/hash.h"
#include "rhea/data/pictures/picture_datasets.h"

#include <algorithm>

namespace rhea {
namespace {

class HashGroups {
 public:
  std::uint64_t smallest_of(std::uint64_t hash) {
    while (parent_of(hash) != hash) {
      hash = parents_[hash] = parent_of(parent_of(hash));
    }
    return hash;
  }

  void join(std::uint64_t a, std::uint64_t b) {
    const auto [smaller, larger] = std::minmax({smallest_of(a), smallest_of(b)});
    parents_[larger] = smaller;
  }

 private:
  std::uint64_t parent_of(std::uint64_t hash) { return parents_.try_emplace(hash, hash).first->second; }

  std::unordered_map<std::uint64_t, std::uint64_t> parents_;
};

}  // namespace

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
  HashGroups groups;
  for (const auto& [hash, item] : shown) {
    groups.join(hash, smallest.try_emplace(item, hash).first->second);
  }
  std::unordered_map<std::uint64_t, std::int64_t> sizes;
  for (const auto& [item, hash] : smallest) {
    ++sizes[groups.smallest_of(hash)];
  }
  for (auto& [item, hash] : smallest) {
    if (2 * sizes[groups.smallest_of(hash)] <= items) {
      hash = groups.smallest_of(hash);
    }
  }
  return smallest;
}

}  // namespace rhea
