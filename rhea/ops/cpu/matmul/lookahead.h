// Prefetches the next panel of a weight while the current one is multiplied.
#pragma once

#include <cstdint>

namespace rhea::ops::cpu {

// Memory that is packed next: `count` runs of `bytes`, `stride` bytes apart.
struct Lookahead {
  const char* first = nullptr;
  std::int64_t count = 0;
  std::int64_t bytes = 0;
  std::int64_t stride = 0;
};

// Spreads the prefetches of a Lookahead over a number of calls.
class Prefetcher {
 public:
  Prefetcher(const Lookahead& lookahead, std::int64_t calls)
      : left_(lookahead), lines_per_call_(1 + (lookahead.count * (1 + ((lookahead.bytes - 1) / kCacheLine)) / calls)) {}

  [[gnu::always_inline]] void advance() {
    for (std::int64_t line = 0; line < lines_per_call_ && left_.count > 0; ++line) {
      __builtin_prefetch(left_.first + offset_, 0, 2);  // into the L2 cache
      offset_ += kCacheLine;
      if (offset_ >= left_.bytes) {
        offset_ = 0;
        left_.first += left_.stride;
        --left_.count;
      }
    }
  }

 private:
  static constexpr std::int64_t kCacheLine = 64;

  Lookahead left_;
  std::int64_t lines_per_call_;
  std::int64_t offset_ = 0;
};

}  // namespace rhea::ops::cpu
