#include "rhea/serve/structured/recent_items.h"

namespace rhea::serve {

void RecentItems::add(std::string id, std::string json) {
  constexpr std::size_t kOverheadBytes = 256;  // of an item's id and nodes
  json.shrink_to_fit();
  const std::scoped_lock lock(mutex_);
  bytes_ += json.size() + kOverheadBytes;
  items_.push_front({.id = std::move(id), .json = std::move(json)});
  by_id_.emplace(items_.front().id, items_.begin());
  while (bytes_ > max_bytes_) {
    bytes_ -= items_.back().json.size() + kOverheadBytes;
    by_id_.erase(items_.back().id);
    items_.pop_back();
  }
}

std::optional<std::string> RecentItems::find(std::string_view id) {
  const std::scoped_lock lock(mutex_);
  const auto found = by_id_.find(id);
  if (found == by_id_.end()) {
    return std::nullopt;
  }
  items_.splice(items_.begin(), items_, found->second);
  return found->second->json;
}

}  // namespace rhea::serve
