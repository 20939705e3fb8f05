#include "instruction.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>

namespace other_cpu {
namespace {

constexpr std::uint8_t kVex = 0xc4;
constexpr std::uint8_t kEvex = 0x62;
constexpr unsigned kMap0F38 = 2;

enum class Prefix { kNone, k66, kF3, kF2 };

struct Encoding {
  Prefix prefix;
  std::uint8_t opcode;
  std::string_view mnemonic;
  Operation operation;
  Extension extension;
};

constexpr auto kEncodings = std::to_array<Encoding>({
    {Prefix::k66, 0x50, "vpdpbusd", Operation::kDotInt8, Extension::kVnni},
    {Prefix::k66, 0x52, "vpdpwssd", Operation::kDotInt16, Extension::kVnni},
    {Prefix::kF3, 0x52, "vdpbf16ps", Operation::kDotBFloat16, Extension::kBFloat16},
    {Prefix::kF3, 0x72, "vcvtneps2bf16", Operation::kRound, Extension::kBFloat16},
    {Prefix::kF2, 0x72, "vcvtne2ps2bf16", Operation::kRoundTwo, Extension::kBFloat16},
    {Prefix::kNone, 0x49, "ldtilecfg", Operation::kLoadConfig, Extension::kAmx},
    {Prefix::k66, 0x49, "sttilecfg", Operation::kStoreConfig, Extension::kAmx},
    {Prefix::kF2, 0x49, "tilezero", Operation::kZeroTile, Extension::kAmx},
    {Prefix::kF2, 0x4b, "tileloadd", Operation::kLoadTile, Extension::kAmx},
    {Prefix::k66, 0x4b, "tileloaddt1", Operation::kLoadTile, Extension::kAmx},
    {Prefix::kF3, 0x4b, "tilestored", Operation::kStoreTile, Extension::kAmx},
    {Prefix::kF3, 0x5c, "tdpbf16ps", Operation::kDotTiles, Extension::kAmx},
    {Prefix::k66, 0x5e, "tdpbusd", Operation::kDotInt8Tiles, Extension::kAmx},
});

unsigned field(unsigned byte, unsigned lowest_bit, unsigned bits) {
  return (byte >> lowest_bit) & ((1U << bits) - 1);
}

// The prefixes store the high bits of register numbers inverted.
unsigned inverted(unsigned byte, unsigned lowest_bit, unsigned bits = 1) {
  return field(~byte, lowest_bit, bits);
}

std::int64_t general_register(const mcontext_t& context, unsigned number) {
  static constexpr std::array kSlots = {REG_RAX, REG_RCX, REG_RDX, REG_RBX, REG_RSP, REG_RBP, REG_RSI, REG_RDI,
                                        REG_R8,  REG_R9,  REG_R10, REG_R11, REG_R12, REG_R13, REG_R14, REG_R15};
  return context.gregs[kSlots[number]];
}

// Reads the next bytes, and adds them to the instruction's length.
template <class T>
T take(const std::uint8_t* code, Instruction& instruction) {
  T value;
  std::memcpy(&value, code + instruction.length, sizeof value);
  instruction.length += sizeof value;
  return value;
}

// EVEX counts a one-byte displacement in units of the memory operand.
std::int64_t displacement_unit(const Instruction& instruction) {
  if (!instruction.is_evex) {
    return 1;
  }
  return instruction.broadcasts ? 4 : static_cast<std::int64_t>(instruction.vector_bytes);
}

void decode_address(const mcontext_t& context, std::uint8_t modrm, Instruction& instruction) {
  constexpr unsigned kSibFollows = 4;
  constexpr unsigned kNoIndex = 4;
  constexpr unsigned kNoBase = 5;
  const std::uint8_t* code = next_code(context);
  const unsigned mode = field(modrm, 6, 2);
  unsigned base = field(modrm, 0, 3);
  const bool has_sib = base == kSibFollows;
  if (has_sib) {
    const auto sib = take<std::uint8_t>(code, instruction);
    const unsigned index = field(sib, 3, 3) + (8 * inverted(code[1], 6));
    instruction.index = index == kNoIndex ? 0 : general_register(context, index) << field(sib, 6, 2);
    base = field(sib, 0, 3);
  }
  if (mode == 0 && base == kNoBase) {
    instruction.base = take<std::int32_t>(code, instruction);
    if (!has_sib) {
      instruction.base += context.gregs[REG_RIP] + static_cast<std::int64_t>(instruction.length);
    }
    return;
  }
  instruction.base = general_register(context, base + (8 * inverted(code[1], 5)));
  if (mode == 1) {
    instruction.base += take<std::int8_t>(code, instruction) * displacement_unit(instruction);
  } else if (mode == 2) {
    instruction.base += take<std::int32_t>(code, instruction);
  }
}

void decode_operands(const mcontext_t& context, Instruction& instruction) {
  const std::uint8_t* code = next_code(context);
  const auto modrm = take<std::uint8_t>(code, instruction);
  instruction.destination = field(modrm, 3, 3) + (8 * inverted(code[1], 7));
  instruction.source = inverted(code[2], 3, 4);
  instruction.operand = field(modrm, 0, 3) + (8 * inverted(code[1], 5));
  if (instruction.is_evex) {
    instruction.destination += 16 * inverted(code[1], 4);
    instruction.source += 16 * inverted(code[3], 3);
    instruction.operand += 16 * inverted(code[1], 6);
    instruction.vector_bytes = 16U << field(code[3], 5, 2);
    instruction.broadcasts = field(code[3], 4, 1) != 0;
  } else {
    instruction.vector_bytes = 16U << field(code[2], 2, 1);
  }
  instruction.has_memory = field(modrm, 6, 2) != 3;
  if (instruction.has_memory) {
    decode_address(context, modrm, instruction);
  }
}

}  // namespace

void* Instruction::row_address(std::int64_t row) const {
  return std::bit_cast<void*>(base + (row * index));
}

const std::uint8_t* next_code(const mcontext_t& context) {
  return std::bit_cast<const std::uint8_t*>(context.gregs[REG_RIP]);
}

std::optional<Instruction> decode(const mcontext_t& context) {
  const std::uint8_t* code = next_code(context);
  const bool is_evex = code[0] == kEvex;
  if ((!is_evex && code[0] != kVex) || field(code[1], 0, 3) != kMap0F38) {
    return std::nullopt;
  }
  const std::size_t prefix_bytes = is_evex ? 4 : 3;
  const auto* found = std::ranges::find_if(kEncodings, [&](const Encoding& encoding) {
    return encoding.opcode == code[prefix_bytes] && encoding.prefix == static_cast<Prefix>(field(code[2], 0, 2));
  });
  const bool has_mask = is_evex && field(code[3], 0, 3) != 0;
  if (found == kEncodings.end() || has_mask) {
    return std::nullopt;
  }
  Instruction instruction{.mnemonic = found->mnemonic,
                          .operation = found->operation,
                          .extension = found->extension,
                          .is_evex = is_evex,
                          .length = prefix_bytes + 1};
  decode_operands(context, instruction);
  return instruction;
}

}  // namespace other_cpu
