// Prefix caching for recurrent models. Their state cannot be rebuilt from cached slots, so a request resumes from a copy of it.
#pragma once

#include "rhea/inference/prefix_cache.h"
#include "rhea/models/recurrent_state.h"

#include <span>

namespace rhea {

std::size_t common_length(std::span<const std::int32_t> a, std::span<const std::int32_t> b);

// Keeps the most recently used states: at most 64, and beyond the first two at most `most_bytes`. A state goes with its slots.
class SavedStates {
 public:
  struct Saved {
    std::vector<std::int32_t> prefix;
    PrefixCache::Path slots;
    std::uint64_t key = 0;  // PrefixCache::key_of(slots)
    RecurrentState state;
  };

  // The cache must outlive the object, and never get the same key twice.
  SavedStates(const PrefixCache& prefixes, std::int64_t most_bytes) : prefixes_(&prefixes), most_bytes_(most_bytes) {}

  // Returns the longest saved prefix of the prompt, or null.
  const Saved* find(std::span<const std::int32_t> prompt);
  // Copies the state after the prompt's first tokens, which have these slots.
  void save(std::span<const std::int32_t> prompt, const PrefixCache::Path& slots, const RecurrentState& state);
  [[nodiscard]] const std::list<Saved>& all() const { return saved_; }

 private:
  const PrefixCache* prefixes_;
  std::int64_t most_bytes_;
  std::list<Saved> saved_;  // oldest first
};

}  // namespace rhea
