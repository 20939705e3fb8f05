// The tile registers of one thread, and the instructions of AMX.
#pragma once

#include "instruction.h"

#include <array>

namespace other_cpu {

class TileUnit {
 public:
  // Returns false where a CPU would fault. `is_broken` makes one element of a product zero.
  bool execute(const Instruction& instruction, bool is_broken);

 private:
  static constexpr std::size_t kTiles = 8;
  static constexpr std::size_t kMaxRows = 16;
  using Row = std::array<std::uint32_t, 16>;
  using Tile = std::array<Row, kMaxRows>;

  // The operand of ldtilecfg.
  struct Config {
    std::uint8_t palette;
    std::array<std::uint8_t, 15> unused;
    std::array<std::uint16_t, 16> row_bytes;
    std::array<std::uint8_t, 16> rows;
  };

  bool configure(const Instruction& instruction);
  bool transfer(const Instruction& instruction);
  bool multiply(const Instruction& instruction, bool is_broken);
  [[nodiscard]] bool is_configured(unsigned tile) const;

  Config config_{};
  std::array<Tile, kTiles> tiles_{};
};

}  // namespace other_cpu
