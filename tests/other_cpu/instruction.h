// Decodes the instructions of VNNI, AVX512-BF16 and AMX. All have a VEX or EVEX prefix, and are in the opcode map 0F38.
#pragma once

#include <ucontext.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace other_cpu {

// The first six are counted, in the order of COUNTED in kernels_test.py.
enum class Operation {
  kDotInt8,
  kDotInt16,
  kDotBFloat16,
  kRound,
  kDotTiles,
  kDotInt8Tiles,
  kRoundTwo,
  kLoadConfig,  // without a memory operand, it releases the tiles
  kStoreConfig,
  kZeroTile,
  kLoadTile,
  kStoreTile,
};
inline constexpr std::size_t kCountedOperations = 6;

enum class Extension { kVnni, kBFloat16, kAmx };

struct Instruction {
  std::string_view mnemonic;
  Operation operation = {};
  Extension extension = {};
  bool is_evex = false;
  std::size_t length = 0;
  std::size_t vector_bytes = 0;

  // Numbers of vector or tile registers.
  unsigned destination = 0;
  unsigned source = 0;   // in the field vvvv
  unsigned operand = 0;  // in the field r/m, unless that names memory

  bool has_memory = false;
  bool broadcasts = false;  // one 32-bit word of memory to all lanes
  std::int64_t base = 0;    // with the displacement
  std::int64_t index = 0;   // scaled

  // Returns the memory operand. A tile's rows lie `index` apart.
  [[nodiscard]] void* address() const { return row_address(1); }
  [[nodiscard]] void* row_address(std::int64_t row) const;
};

const std::uint8_t* next_code(const mcontext_t& context);

// Returns the next instruction, or nothing if it is another one or has a write mask.
std::optional<Instruction> decode(const mcontext_t& context);

}  // namespace other_cpu
