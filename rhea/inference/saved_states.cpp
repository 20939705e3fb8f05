#include "rhea/inference/saved_states.h"

#include <algorithm>

namespace rhea {

std::size_t common_length(std::span<const std::int32_t> a, std::span<const std::int32_t> b) {
  return std::ranges::mismatch(a, b).in1 - a.begin();
}

const SavedStates::Saved* SavedStates::find(std::span<const std::int32_t> prompt) {
  saved_.remove_if([this](const Saved& saved) { return !prefixes_->contains(saved.key); });
  const auto usable_length = [prompt](const Saved& saved) {
    return common_length(saved.prefix, prompt) == saved.prefix.size() ? saved.prefix.size() : 0;
  };
  const auto longest = std::ranges::max_element(saved_, {}, usable_length);
  if (longest == saved_.end() || usable_length(*longest) == 0) {
    return nullptr;
  }
  saved_.splice(saved_.end(), saved_, longest);
  return &*longest;
}

void SavedStates::save(std::span<const std::int32_t> prompt, const PrefixCache::Path& slots, const RecurrentState& state) {
  std::int64_t bytes = 1;
  for (const auto& [key, tensor] : state.tensors) {
    bytes += static_cast<std::int64_t>(tensor.nbytes());
  }
  if (std::ssize(saved_) >= std::clamp<std::int64_t>(most_bytes_ / bytes, 2, 64)) {
    saved_.pop_front();
  }
  const auto prefix = prompt.first(slots.size());
  saved_.push_back(
      {.prefix = {prefix.begin(), prefix.end()}, .slots = slots, .key = prefixes_->key_of(slots), .state = state.clone()});
}

}  // namespace rhea
