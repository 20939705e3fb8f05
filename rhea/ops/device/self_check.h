// Compares a GPU with the CPU kernels on the forward and backward pass of one small transformer layer with its loss.
#pragma once

#include "rhea/core/ggml_type.h"
#include "rhea/ops/device/difference.h"

#include <c10/core/Device.h>
#include <c10/core/ScalarType.h>

#include <cstdint>
#include <optional>
#include <string>

namespace rhea::ops {

struct LayerCheck {
  at::ScalarType dtype = at::kFloat;  // on the GPU; the CPU computes in fp32
  std::int64_t seq_len = 48;
  std::int64_t head_dim = 64;  // a multiple of 8
  bool has_documents = true;
  std::int64_t window = 0;
  double dropout = 0;
  std::optional<GgmlType> quantized = {};  // a type that quantize() writes, for one frozen matrix
  bool has_lora = false;                   // on that matrix
  bool shares_prefixes = false;            // the documents are the branches of a prefix tree
  std::int32_t branch_len = 19;            // tokens of each
  int microbatches = 1;                    // whose gradients accumulate
  bool has_bfloat16_weights = false;       // on the GPU, and so are their gradients
};

// Returns the first tensor that differs by more than rounding explains, or else the one that differs most. Throws libtorch's
// errors.
Difference compare_with_cpu(at::Device gpu, const LayerCheck& check);

// The same for a prefill chunk and a decode step with a KV cache, and with a paged one.
Difference compare_cached_attention(at::Device gpu, const LayerCheck& check);
Difference compare_paged_attention(at::Device gpu, const LayerCheck& check);

// The same for stochastic rounding in ATen ops: of loaded weights, and of AdamW with bf16 weights and 8-bit moments. The fused
// AdamW falls back to these ops if it fails its own check, on first use.
Difference compare_stochastic_rounding(at::Device gpu);

// Runs small checks of all these, and of the fusions, in fp32 and in the GPU's 16-bit dtype. Returns what went wrong; empty:
// nothing.
std::string self_check(at::Device gpu);

}  // namespace rhea::ops
