// The gated delta rule for one head and one chunk of tokens, as matmuls (Yang et al. 2024, arXiv 2412.06464).
//
// With S the state before the chunk, gamma_i the decay from there to token i, and D_ij the decay from token j to token i:
//   r_i = v_i - gamma_i S^T k_i - sum_{j < i} A_ij u_j     A_ij = D_ij k_i . k_j     u_i = beta_i r_i
//   o_i = gamma_i S^T q_i + sum_{j <= i} M_ij u_j          M_ij = D_ij q_i . k_j
//   S'  = gamma_last S + sum_j D_last,j k_j u_j^T
#pragma once

#include "rhea/ops/recurrent/vector_kernels.h"

#include <array>
#include <cstdint>
#include <vector>

namespace rhea::ops::cpu {

inline constexpr std::int64_t kDeltaChunk = 32;

// One head's inputs or their gradients, one row per token. Queries and keys are not normalized yet.
struct DeltaRows {
  Rows query, key, value, log_decay, beta;
};

// The scratch space of one thread. States are [key_dim, value_dim], contiguous.
class DeltaChunk {
 public:
  DeltaChunk(std::int64_t key_dim, std::int64_t value_dim);
  DeltaChunk(const DeltaChunk&) = delete;
  DeltaChunk& operator=(const DeltaChunk&) = delete;
  ~DeltaChunk() = default;

  // Loads up to kDeltaChunk tokens and solves for their updates. The other methods work on this chunk and this state.
  void solve(const DeltaRows& inputs, std::int64_t tokens, float* state);

  void write_outputs(Rows outputs);
  // Replaces the state by the one after the chunk.
  void advance();
  // Adds to the gradients of queries and keys, writes the others, and moves grad_state from after the chunk to before it.
  void backward(Rows grad_outputs, float* grad_state, const DeltaRows& grads);

 private:
  using PerToken = std::array<float, kDeltaChunk>;

  Rows allocate(std::int64_t rows, std::int64_t columns);
  void normalize(Rows from, float length, Rows to, PerToken& factors) const;
  void compute_decays(Rows log_decay);
  void pair_products(Rows left, Rows right_transposed, std::int64_t depth, Rows products) const;
  void mask_and_decay(Rows pairs, std::int64_t diagonal, float sign) const;
  void scale_rows(Rows from, std::int64_t width, const float* factors, Rows to) const;
  void backward_updates(Rows grad_outputs, Rows grad_state, const DeltaRows& grads);
  void backward_pairs(Rows grad_outputs);
  void backward_through_state(Rows grad_rows, Rows normalized, float sign, Rows grad);
  void backward_next_state(Rows grad_state);
  void backward_normalize(Rows normalized, Rows grad, float length, const PerToken& factors, Rows to) const;

  const VectorKernels& kernels_ = vector_kernels();
  std::int64_t key_dim_, value_dim_, tokens_ = 0;
  float query_length_;
  std::vector<std::vector<float>> buffers_;
  Rows state_;
  Rows query_, key_, scaled_, grad_query_, grad_key_;  // [chunk, key_dim]
  Rows residuals_, updates_, grad_residuals_;          // [chunk, value_dim]
  Rows key_transposed_, updates_transposed_, state_transposed_;
  Rows decays_, key_pairs_, query_pairs_, grad_key_pairs_, grad_query_pairs_;  // [chunk, chunk]: D, -A, M
  PerToken gamma_{}, beta_{}, query_factors_{}, key_factors_{};
  PerToken grad_log_gamma_{};
};

}  // namespace rhea::ops::cpu
