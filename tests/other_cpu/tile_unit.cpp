#include "tile_unit.h"

#include "bfloat16.h"

#include <cstring>

namespace other_cpu {

bool TileUnit::execute(const Instruction& instruction, bool is_broken) {
  switch (instruction.operation) {
    case Operation::kLoadConfig: return configure(instruction);
    case Operation::kDotTiles:
    case Operation::kDotInt8Tiles: return multiply(instruction, is_broken);
    case Operation::kStoreConfig: std::memcpy(instruction.address(), &config_, sizeof config_); return true;
    default: return transfer(instruction);
  }
}

bool TileUnit::is_configured(unsigned tile) const {
  return config_.palette == 1 && tile < kTiles && config_.rows[tile] > 0;
}

bool TileUnit::configure(const Instruction& instruction) {
  *this = {};
  if (instruction.has_memory) {
    std::memcpy(&config_, instruction.address(), sizeof config_);
  }
  for (std::size_t tile = 0; tile < kTiles; ++tile) {
    if (config_.rows[tile] > kMaxRows || config_.row_bytes[tile] > sizeof(Row)) {
      return false;
    }
  }
  return true;
}

// Loads, stores or zeroes a tile.
bool TileUnit::transfer(const Instruction& instruction) {
  const unsigned tile = instruction.destination;
  if (!is_configured(tile)) {
    return false;
  }
  for (int row = 0; row < config_.rows[tile]; ++row) {
    Row& values = tiles_[tile][row];
    if (instruction.operation == Operation::kLoadTile) {
      std::memcpy(values.data(), instruction.row_address(row), config_.row_bytes[tile]);
    } else if (instruction.operation == Operation::kStoreTile) {
      std::memcpy(instruction.row_address(row), values.data(), config_.row_bytes[tile]);
    } else {
      values = {};
    }
  }
  return true;
}

// c += a b, where each word of a and b is two bf16 or four bytes along the inner dimension.
bool TileUnit::multiply(const Instruction& instruction, bool is_broken) {
  const unsigned a = instruction.operand;
  const unsigned b = instruction.source;
  const unsigned c = instruction.destination;
  const auto& rows = config_.rows;
  const auto& bytes = config_.row_bytes;
  if (!is_configured(a) || !is_configured(b) || !is_configured(c)) {
    return false;
  }
  if (rows[a] != rows[c] || bytes[b] != bytes[c] || bytes[a] / 4 != rows[b]) {
    return false;
  }
  for (int row = 0; row < rows[c]; ++row) {
    for (int column = 0; column < bytes[c] / 4; ++column) {
      auto sum = std::bit_cast<float>(tiles_[c][row][column]);
      std::uint32_t integer = tiles_[c][row][column];
      for (int pair = 0; pair < rows[b]; ++pair) {
        const std::uint32_t left = tiles_[a][row][pair];
        const std::uint32_t right = tiles_[b][pair][column];
        sum += (low_half(left) * low_half(right)) + (high_half(left) * high_half(right));
        for (unsigned shift = 0; shift < 32; shift += 8) {
          integer += static_cast<std::uint8_t>(left >> shift) * static_cast<std::int8_t>(right >> shift);
        }
      }
      const bool is_int8 = instruction.operation == Operation::kDotInt8Tiles;
      tiles_[c][row][column] = is_int8 ? integer : flush_denormal(std::bit_cast<std::uint32_t>(sum));
    }
  }
  if (is_broken) {
    tiles_[c][0][1] = 0;
  }
  return true;
}

}  // namespace other_cpu
