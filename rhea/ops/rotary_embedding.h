// Rotary position embedding (Su et al. 2021): the i-th pair of a head's numbers is rotated by position * theta^(-2i/head_dim),
// its frequency. Models reach beyond the length that they were trained on by slower rotation.
#pragma once

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <optional>
#include <tuple>
#include <variant>
#include <vector>

namespace rhea::ops {

// All frequencies are divided by `factor` (Chen et al. 2023).
struct LinearScaling {
  double factor = 1.0;
  bool operator==(const LinearScaling&) const = default;
};

// Llama 3.1: frequencies of wavelengths beyond original_max_position / low_freq_factor are divided by `factor`, those below
// original_max_position / high_freq_factor are kept, and those between are blended.
struct Llama3Scaling {
  double factor = 8.0;
  double low_freq_factor = 1.0;
  double high_freq_factor = 4.0;
  std::int64_t original_max_position = 8192;
  bool operator==(const Llama3Scaling&) const = default;
};

// YaRN (Peng et al. 2023): pairs that turn more than beta_fast times within original_max_position are kept, those that turn less
// than beta_slow times are divided by `factor`, and those between are blended.
struct YarnScaling {
  double factor = 1.0;
  double beta_fast = 32.0;
  double beta_slow = 1.0;
  std::int64_t original_max_position = 4096;
  bool truncates = true;  // the blend begins and ends at whole pairs
  bool operator==(const YarnScaling&) const = default;
};

// LongRoPE (Ding et al. 2024): the frequency of each pair is divided by its own factor. There are two sets of them, for models
// that are to read at most original_max_position tokens and for others.
struct FactorScaling {
  std::vector<double> short_factors, long_factors;
  std::int64_t original_max_position = 4096;
  bool operator==(const FactorScaling&) const = default;
};

using RopeScaling = std::variant<std::monostate, LinearScaling, Llama3Scaling, YarnScaling, FactorScaling>;

struct RopeOptions {
  double theta = 500000.0;
  RopeScaling scaling = {};
  std::int64_t rotated = 0;  // numbers of a head that are rotated, the first ones; 0: all
  double magnitude = 1.0;    // of cos and sin: YaRN and LongRoPE make scores larger by its square
  bool operator==(const RopeOptions&) const = default;
};

// Which numbers make a pair: neighbours (x[2i], x[2i+1]), as in Meta's checkpoints and llama's GGUF files, or x[i] and
// x[i + head_dim/2], as in Hugging Face's.
enum class RopeLayout { kNeighbours, kHalves };

// cos and sin [positions, rotated / 2], fp32, on the CPU; angles are computed in fp32 as PyTorch models do. `max_seq` is the
// longest text that the model is to read, of which these may be the first positions; 0: they are all.
std::tuple<at::Tensor, at::Tensor> rope_tables(std::int64_t head_dim, std::int64_t positions, const RopeOptions& options,
                                               std::int64_t max_seq = 0);

// x [batch, seq, heads, head_dim], last dimension contiguous; cos, sin from rope_tables, on x's device.
// Token t stands at position first_position + t - document_starts[t] (document_starts [batch, seq] int32; undefined
// means zeros). Returns x's shape and dtype, contiguous. Throws Error when a position lies beyond the tables.
// On a GPU, `gathered` keeps the rows of the tables for further calls with the same tables, positions and layout.
at::Tensor rotary_embedding(const at::Tensor& x, const at::Tensor& cos, const at::Tensor& sin, const at::Tensor& document_starts,
                            std::int64_t first_position, RopeLayout layout = RopeLayout::kNeighbours,
                            at::Tensor* gathered = nullptr);

// Rotates each token by its own position: positions [batch, seq] int32, on x's device.
at::Tensor rotary_embedding_at(const at::Tensor& x, const at::Tensor& cos, const at::Tensor& sin, const at::Tensor& positions,
                               RopeLayout layout = RopeLayout::kNeighbours, at::Tensor* gathered = nullptr);

}  // namespace rhea::ops
