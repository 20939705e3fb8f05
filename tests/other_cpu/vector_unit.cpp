#include "vector_unit.h"

#include "bfloat16.h"
#include "cpu_model.h"

#include <cstring>

namespace other_cpu {
namespace {

using Vector = std::array<std::uint32_t, 16>;

// An XSAVE component holds the same lanes of 16 registers.
struct Component {
  unsigned number;
  unsigned first_register;
  std::size_t first_lane;
  std::size_t bytes;  // per register
};

constexpr Component kXmm{1, 0, 0, 16};
constexpr Component kYmmHigh{2, 0, 4, 16};
constexpr Component kZmmHigh{6, 0, 8, 32};
constexpr Component kUpperZmm{7, 16, 0, 64};
constexpr std::array kComponents = {kXmm, kYmmHigh, kZmmHigh, kUpperZmm};

class SavedVectors {
 public:
  SavedVectors(mcontext_t& context, const XsaveOffsets& offsets)
      : area_(reinterpret_cast<std::byte*>(context.fpregs)), offsets_(&offsets) {}

  Vector read(unsigned number) {
    Vector value{};
    for (const Component& component : kComponents) {
      if (const std::byte* saved = find(component, number)) {
        std::memcpy(&value[component.first_lane], saved, component.bytes);
      }
    }
    return value;
  }

  void write(unsigned number, const Vector& value) {
    for (const Component& component : kComponents) {
      if (std::byte* saved = find(component, number)) {
        std::memcpy(saved, &value[component.first_lane], component.bytes);
      }
    }
  }

 private:
  // Returns null if the component has no part of this register.
  std::byte* find(const Component& component, unsigned number) {
    constexpr std::size_t kHeaderOffset = 512;
    const std::size_t offset = (*offsets_)[component.number];
    if (offset == 0 || number / 16 != component.first_register / 16) {
      return nullptr;
    }
    // A component that is not marked as in use is all zeros, whatever its memory holds.
    const std::byte in_use = std::byte{1} << component.number;
    if ((area_[kHeaderOffset] & in_use) != in_use) {
      std::memset(area_ + offset, 0, 16 * component.bytes);
      area_[kHeaderOffset] |= in_use;
    }
    return area_ + offset + (number % 16 * component.bytes);
  }

  std::byte* area_;
  const XsaveOffsets* offsets_;
};

Vector read_memory(const Instruction& instruction) {
  Vector value{};
  if (instruction.broadcasts) {
    std::uint32_t word = 0;
    std::memcpy(&word, instruction.address(), sizeof word);
    value.fill(word);
  } else {
    std::memcpy(value.data(), instruction.address(), instruction.vector_bytes);
  }
  return value;
}

// The sum wraps around.
template <class A, class B>
std::uint32_t add_integer_products(std::uint32_t sum, std::uint32_t a, std::uint32_t b) {
  for (std::size_t shift = 0; shift < 32; shift += 8 * sizeof(A)) {
    sum += static_cast<A>(a >> shift) * static_cast<B>(b >> shift);
  }
  return sum;
}

std::uint32_t add_products(Operation operation, std::uint32_t sum, std::uint32_t a, std::uint32_t b) {
  if (operation == Operation::kDotInt8) {
    return add_integer_products<std::uint8_t, std::int8_t>(sum, a, b);
  }
  if (operation == Operation::kDotInt16) {
    return add_integer_products<std::int16_t, std::int16_t>(sum, a, b);
  }
  const float total = std::bit_cast<float>(sum) + (high_half(a) * high_half(b)) + (low_half(a) * low_half(b));
  return flush_denormal(std::bit_cast<std::uint32_t>(total));
}

Vector round_and_join(const Vector& low, const Vector& high, std::size_t lanes) {
  std::array<std::uint16_t, 32> rounded{};
  for (std::size_t lane = 0; lane < lanes; ++lane) {
    rounded[lane] = round_to_bfloat16(low[lane]);
    rounded[lanes + lane] = round_to_bfloat16(high[lane]);
  }
  return std::bit_cast<Vector>(rounded);
}

Vector result_of(const Instruction& instruction, SavedVectors& registers) {
  const std::size_t lanes = instruction.vector_bytes / sizeof(std::uint32_t);
  const Vector operand = instruction.has_memory ? read_memory(instruction) : registers.read(instruction.operand);
  if (instruction.operation == Operation::kRound) {
    return round_and_join(operand, Vector{}, lanes);
  }
  const Vector source = registers.read(instruction.source);
  if (instruction.operation == Operation::kRoundTwo) {
    return round_and_join(operand, source, lanes);
  }
  const Vector sums = registers.read(instruction.destination);
  Vector result{};
  for (std::size_t lane = 0; lane < lanes; ++lane) {
    result[lane] = add_products(instruction.operation, sums[lane], source[lane], operand[lane]);
  }
  return result;
}

}  // namespace

XsaveOffsets host_xsave_offsets() {
  constexpr std::uint32_t kXsaveLeaf = 0xd;
  const std::uint32_t supported = host_cpuid(kXsaveLeaf, 0).eax;
  XsaveOffsets offsets{};
  offsets[kXmm.number] = offsetof(_libc_fpstate, _xmm);
  for (const Component& component : {kYmmHigh, kZmmHigh, kUpperZmm}) {
    if ((supported & (1U << component.number)) != 0) {
      offsets[component.number] = host_cpuid(kXsaveLeaf, component.number).ebx;
    }
  }
  return offsets;
}

void execute_on_vectors(const Instruction& instruction, mcontext_t& context, const XsaveOffsets& offsets, bool is_broken) {
  SavedVectors registers(context, offsets);
  Vector result = result_of(instruction, registers);
  if (is_broken) {
    result[1] = 0;
  }
  registers.write(instruction.destination, result);
}

}  // namespace other_cpu
