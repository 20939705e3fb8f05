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
  hold(found->second);
  path.push_back(found->second);
  return true;
}

PrefixCache::Path PrefixCache::share(const Path& path) {
  for (const std::int32_t slot : path) {
    hold(slot);
  }
  return path;
}

void PrefixCache::hold(std::int32_t slot) {
  if (Node& node = nodes_[slot]; node.holders++ == 0) {
    idle_.erase(node.idle);
  }
}

void PrefixCache::insert(Path& path, std::int32_t token) {
  auto slot = static_cast<std::int32_t>(nodes_.size());
  if (size() == capacity_ || std::ssize(idle_) > idle_tokens_) {
    slot = idle_.front();
    idle_.pop_front();
    slots_.erase(nodes_[slot].key);
  } else {
    nodes_.emplace_back();
  }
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

}  // namespace rhea
