// Executes VNNI and AVX512-BF16 on the registers that Linux has saved for a signal handler, and restores afterwards.
#pragma once

#include "instruction.h"

#include <array>

namespace other_cpu {

// Where XSAVE stores each component of the state. The offset is 0 if the host lacks the component.
using XsaveOffsets = std::array<std::size_t, 8>;

XsaveOffsets host_xsave_offsets();

// `is_broken` makes one lane of the result zero.
void execute_on_vectors(const Instruction& instruction, mcontext_t& context, const XsaveOffsets& offsets, bool is_broken);

}  // namespace other_cpu
