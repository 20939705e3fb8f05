// Deprecated header. compat/README.md names its replacement.
#pragma once

#include "rhea/ops/rotary_embedding.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

struct LlamaArgs {
  std::int64_t dim = 4096;
  std::int64_t layers = 32;
  std::int64_t heads = 32;
  std::int64_t kv_heads = 32;
  std::int64_t vocab_size = 128256;
  double ffn_dim_multiplier = 1.0;
  std::int64_t multiple_of = 256;
  double norm_eps = 1e-5;
  double rope_theta = 500000.0;
  std::optional<ops::Llama3Scaling> rope_scaling = std::nullopt;
  std::int64_t max_seq_len = 2048;
  bool tied = false;
  bool qk_norm = false;
  bool depth_init = true;

  std::int64_t head_dim() const { return dim / heads; }
  // Returns 2/3 of 4 dim, times the multiplier, rounded up to multiple_of.
  std::int64_t ffn_hidden_dim() const;
};

[[deprecated("use model_args()")]] LlamaArgs llama_size(std::string_view flavor);
[[deprecated("use model_sizes()")]] std::vector<std::string> llama_sizes();

}  // namespace rhea
