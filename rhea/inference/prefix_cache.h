// Assigns KV cache slots to tokens, so that sequences with a common prefix use the same slots: a trie with one node per token.
#pragma once

#include <cstdint>
#include <list>
#include <unordered_map>
#include <vector>

namespace rhea {

class PrefixCache {
 public:
  using Path = std::vector<std::int32_t>;  // the slots of a sequence, which holds them until release()

  // It grows only while at most `idle_tokens` slots are idle. Otherwise a new token replaces the least recently used.
  PrefixCache(std::int64_t capacity, std::int64_t idle_tokens) : capacity_(capacity), idle_tokens_(idle_tokens) {}

  // Extends the path by the slot that already holds this token after this prefix. Returns false if there is none.
  bool reuse(Path& path, std::int32_t token);
  // Extends the path by a new slot, evicting an idle one if necessary. Needs available() > 0.
  void insert(Path& path, std::int32_t token);
  // Empties the path. Slots that no path holds become idle, and can still be reused.
  void release(Path& path) { shorten(path, 0); }
  // Does the same for the slots after the first `length`.
  void shorten(Path& path, std::size_t length);
  // Returns another path with the same slots, none of which may have been evicted.
  Path share(const Path& path);

  // Returns the key of a path's last slot, by which contains() tells whether the path is still cached.
  [[nodiscard]] std::uint64_t key_of(const Path& path) const { return nodes_[path.back()].key; }
  [[nodiscard]] bool contains(std::uint64_t key) const { return slots_.contains(key); }

  [[nodiscard]] std::int64_t size() const { return std::ssize(slots_); }
  [[nodiscard]] std::int64_t available() const { return capacity_ - size() + std::ssize(idle_); }

 private:
  struct Node {
    std::uint64_t key = 0;
    std::int32_t holders = 0;
    std::list<std::int32_t>::iterator idle = {};  // valid without holders
  };

  void hold(std::int32_t slot);

  std::int64_t capacity_, idle_tokens_;
  std::vector<Node> nodes_;                                // by slot
  std::unordered_map<std::uint64_t, std::int32_t> slots_;  // by parent slot and token
  std::list<std::int32_t> idle_;                           // oldest first, so children come before their parents
};

}  // namespace rhea
