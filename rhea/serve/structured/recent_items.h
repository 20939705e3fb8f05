// The output items of recent requests to /v1/responses, in memory. Clients send an item's id instead of repeating it.
#pragma once

#include <cstddef>
#include <list>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

namespace rhea::serve {

// Any thread may use it. Beyond `max_bytes`, it evicts the least recently used items.
class RecentItems {
 public:
  explicit RecentItems(std::size_t max_bytes) : max_bytes_(max_bytes) {}

  // `id` must be new.
  void add(std::string id, std::string json);
  [[nodiscard]] std::optional<std::string> find(std::string_view id);

 private:
  struct Item {
    std::string id;
    std::string json;
  };

  std::size_t max_bytes_;
  std::mutex mutex_;  // guards the members below
  std::size_t bytes_ = 0;
  std::list<Item> items_;  // the latest first
  std::unordered_map<std::string_view, std::list<Item>::iterator> by_id_;
};

}  // namespace rhea::serve
