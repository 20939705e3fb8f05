// llama.cpp splits the matrix that expands the latent vector: attn_k_b is [heads, kv_rank, key part], transposed, and attn_v_b is
// [heads, value_dim, kv_rank]. It can then cache the latent vector alone.
#pragma once

#include "rhea/models/decoder_args.h"

#include <ATen/core/Tensor.h>

#include <array>
#include <string_view>

namespace rhea {

// The ends of the names of the parameter and of its two tensors.
inline constexpr std::string_view kLatentExpansion = "mla.wkv_b.weight";
inline constexpr std::array<std::string_view, 2> kLatentHalves = {"attn_k_b.weight", "attn_v_b.weight"};

// Both take unquantized values. The first returns views. The second returns nothing for shapes that do not fit
// together.
std::array<at::Tensor, 2> split_latent_expansion(const at::Tensor& matrix, const DecoderArgs& args);
at::Tensor join_latent_expansion(const at::Tensor& keys, const at::Tensor& values);

}  // namespace rhea
