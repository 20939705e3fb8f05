// The heads of a gated delta net.
#pragma once

#include <cstdint>

namespace rhea::ops {

struct DeltaHeads {
  std::int64_t key_heads = 0, value_heads = 0;  // value_heads is a multiple of key_heads
  std::int64_t key_dim = 0, value_dim = 0;
  // Value head h reads key head h % key_heads, as in GGUF files. Otherwise consecutive value heads share a key head.
  bool tiled = false;

  [[nodiscard]] std::int64_t key_width() const { return key_heads * key_dim; }
  [[nodiscard]] std::int64_t value_width() const { return value_heads * value_dim; }
  [[nodiscard]] std::int64_t qkv_width() const { return 2 * key_width() + value_width(); }
  [[nodiscard]] std::int64_t group_size() const { return value_heads / key_heads; }
  // Returns the member-th of the value heads that read a key head.
  [[nodiscard]] std::int64_t value_head(std::int64_t key_head, std::int64_t member) const {
    return tiled ? member * key_heads + key_head : key_head * group_size() + member;
  }
  bool operator==(const DeltaHeads&) const = default;
};

}  // namespace rhea::ops
