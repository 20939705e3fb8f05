#include "rhea/inference/prefix_cache.h"

namespace rhea {
namespace {

std::uint64_t child_key(const PrefixCache::Path& path, std::int32_t token) {
  const std::uint64_t parent = path.empty() ? 0 : static_cast<std::uint64_t>(path.back()) + 1;
  return parent << 32U | static_cast<std::uint32_t>(token);
}

}  // namespace

bool PrefixCache::reuse(Path& path, std::int32_t token) {
  const auto found = slots_.find(child_key(path, token));
  if (found == slots_.end()) {
    return false;
  }
  Node& node = nodes_[found->second];
  if (node.holders++ == 0) {
    idle_.erase(node.idle);
  }
  path.push_back(found->second);
  return true;
}

void PrefixCache::insert(Path& path, std::int32_t token) {
  if (size() == capacity_) {
    limit_idle(std::ssize(idle_) - 1);
  }
  if (free_.empty()) {
    free_.push(static_cast<std::int32_t>(nodes_.size()));
    nodes_.emplace_back();
  }
  const std::int32_t slot = free_.top();
  free_.pop();
  nodes_[slot] = {.key = child_key(path, token), .holders = 1};
  slots_.emplace(nodes_[slot].key, slot);
  path.push_back(slot);
}

void PrefixCache::shorten(Path& path, std::size_t length) {
  for (; path.size() > length; path.pop_back()) {
    Node& node = nodes_[path.back()];
    if (--node.holders == 0) {
      node.idle = idle_.insert(idle_.end(), path.back());
    }
  }
}

void PrefixCache::limit_idle(std::int64_t most) {
  for (; std::ssize(idle_) > most; idle_.pop_front()) {
    slots_.erase(nodes_[idle_.front()].key);
    free_.push(idle_.front());
  }
}

}  // namespace rhea
