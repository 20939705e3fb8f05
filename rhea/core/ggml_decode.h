// The number formats of GGUF files that Rhea has no kernels for. It decodes them when it loads a model.
#pragma once

#include "rhea/core/ggml_type.h"

#include <cstddef>
#include <span>

namespace rhea {

// Returns the block of such a type; without elements for any other.
GgmlBlock decoded_block(GgmlType type);

// `blocks` are whole blocks of such a type, and `values` has room for their elements.
void decode_blocks(GgmlType type, std::span<const std::byte> blocks, std::span<float> values);

}  // namespace rhea
