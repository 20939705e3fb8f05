#include "rhea/ops/recurrent/delta_chunk.h"

#include <algorithm>
#include <cmath>
#include <memory>

namespace rhea::ops::cpu {
namespace {

constexpr float kUnitNormEps = 1e-6F;
constexpr std::int64_t kFloatsPerCacheLine = 16;  // floats

LeftOperand as_is(Rows matrix) {
  return {.data = matrix.data, .row_stride = matrix.stride, .column_stride = 1};
}

LeftOperand as_transposed(Rows matrix) {
  return {.data = matrix.data, .row_stride = 1, .column_stride = matrix.stride};
}

void transpose_rows(Rows from, std::int64_t rows, std::int64_t columns, Rows to) {
  for (std::int64_t first = 0; first < rows; first += kFloatsPerCacheLine) {
    const std::int64_t end = std::min(first + kFloatsPerCacheLine, rows);
    for (std::int64_t column = 0; column < columns; ++column) {
      for (std::int64_t row = first; row < end; ++row) {
        to[column][row] = from[row][column];
      }
    }
  }
}

void zero_rows(Rows matrix, std::int64_t rows, std::int64_t columns) {
  for (std::int64_t row = 0; row < rows; ++row) {
    std::fill_n(matrix[row], columns, 0.0F);
  }
}

// Smaller decays are far below fp32's resolution, and would produce denormals, which are slow.
float flush_decay(float decay) {
  return decay < 1e-18F ? 0 : decay;
}

}  // namespace

DeltaChunk::DeltaChunk(std::int64_t key_dim, std::int64_t value_dim)
    : key_dim_(key_dim), value_dim_(value_dim), query_length_(1 / std::sqrt(static_cast<float>(key_dim))) {
  for (Rows* rows : {&query_, &key_, &scaled_, &grad_query_, &grad_key_}) {
    *rows = allocate(kDeltaChunk, key_dim);
  }
  for (Rows* rows : {&residuals_, &updates_, &grad_residuals_}) {
    *rows = allocate(kDeltaChunk, value_dim);
  }
  for (Rows* rows : {&decays_, &key_pairs_, &query_pairs_, &grad_key_pairs_, &grad_query_pairs_}) {
    *rows = allocate(kDeltaChunk, kDeltaChunk);
  }
  key_transposed_ = allocate(key_dim, kDeltaChunk);
  updates_transposed_ = allocate(value_dim, kDeltaChunk);
  state_transposed_ = allocate(value_dim, key_dim);
}

// Rows are aligned, and padded so that a column does not map to a few cache sets.
Rows DeltaChunk::allocate(std::int64_t rows, std::int64_t columns) {
  const std::int64_t stride = (columns / kFloatsPerCacheLine + 1) * kFloatsPerCacheLine;
  std::vector<float>& buffer = buffers_.emplace_back(rows * stride + kFloatsPerCacheLine);
  void* data = buffer.data();
  std::size_t space = buffer.size() * sizeof(float);
  return {.data = static_cast<float*>(std::align(kFloatsPerCacheLine * sizeof(float), 1, data, space)), .stride = stride};
}

void DeltaChunk::normalize(Rows from, float length, Rows to, PerToken& factors) const {
  for (std::int64_t i = 0; i < tokens_; ++i) {
    factors[i] = length / std::sqrt(kernels_.dot(key_dim_, from[i], from[i]) + kUnitNormEps);
  }
  scale_rows(from, key_dim_, factors.data(), to);
}

void DeltaChunk::scale_rows(Rows from, std::int64_t width, const float* factors, Rows to) const {
  for (std::int64_t i = 0; i < tokens_; ++i) {
    kernels_.scale(width, factors[i], from[i], to[i]);
  }
}

void DeltaChunk::compute_decays(Rows log_decay) {
  for (std::int64_t i = 0; i < tokens_; ++i) {
    const float decay = flush_decay(std::exp(*log_decay[i]));
    gamma_[i] = flush_decay(i == 0 ? decay : decay * gamma_[i - 1]);
    for (std::int64_t j = 0; j < i; ++j) {
      decays_[i][j] = flush_decay(decay * decays_[i - 1][j]);
    }
    decays_[i][i] = 1;
  }
}

// Computes whole vectors. Nothing reads the columns beyond tokens_.
void DeltaChunk::pair_products(Rows left, Rows right_transposed, std::int64_t depth, Rows products) const {
  const std::int64_t columns = (tokens_ + kFloatsPerCacheLine - 1) / kFloatsPerCacheLine * kFloatsPerCacheLine;
  zero_rows(products, tokens_, columns);
  kernels_.add_matmul({.m = tokens_, .n = columns, .k = depth}, as_is(left), right_transposed, products);
}

// Multiplies by sign D where j < i + diagonal, and zeroes the rest.
void DeltaChunk::mask_and_decay(Rows pairs, std::int64_t diagonal, float sign) const {
  for (std::int64_t i = 0; i < tokens_; ++i) {
    for (std::int64_t j = 0; j < i + diagonal; ++j) {
      pairs[i][j] *= sign * decays_[i][j];
    }
    std::fill(pairs[i] + i + diagonal, pairs[i] + tokens_, 0.0F);
  }
}

void DeltaChunk::solve(const DeltaRows& inputs, std::int64_t tokens, float* state) {
  tokens_ = tokens;
  state_ = {.data = state, .stride = value_dim_};
  normalize(inputs.query, query_length_, query_, query_factors_);
  normalize(inputs.key, 1, key_, key_factors_);
  compute_decays(inputs.log_decay);
  transpose_rows(key_, tokens, key_dim_, key_transposed_);
  pair_products(key_, key_transposed_, key_dim_, key_pairs_);
  mask_and_decay(key_pairs_, 0, -1);
  for (std::int64_t i = 0; i < tokens; ++i) {
    std::copy_n(inputs.value[i], value_dim_, residuals_[i]);
    kernels_.scale(key_dim_, -gamma_[i], key_[i], scaled_[i]);
  }
  kernels_.add_matmul({.m = tokens, .n = value_dim_, .k = key_dim_}, as_is(scaled_), state_, residuals_);
  for (std::int64_t i = 0; i < tokens; ++i) {  // forward substitution
    kernels_.add_matmul({.m = 1, .n = value_dim_, .k = i}, {.data = key_pairs_[i]}, updates_, {.data = residuals_[i]});
    beta_[i] = *inputs.beta[i];
    kernels_.scale(value_dim_, beta_[i], residuals_[i], updates_[i]);
  }
}

void DeltaChunk::write_outputs(Rows outputs) {
  pair_products(query_, key_transposed_, key_dim_, query_pairs_);
  mask_and_decay(query_pairs_, 1, 1);
  scale_rows(query_, key_dim_, gamma_.data(), scaled_);
  zero_rows(outputs, tokens_, value_dim_);
  kernels_.add_matmul({.m = tokens_, .n = value_dim_, .k = key_dim_}, as_is(scaled_), state_, outputs);
  kernels_.add_matmul({.m = tokens_, .n = value_dim_, .k = tokens_}, as_is(query_pairs_), updates_, outputs);
}

void DeltaChunk::advance() {
  scale_rows(key_, key_dim_, decays_[tokens_ - 1], scaled_);
  kernels_.scale(key_dim_ * value_dim_, gamma_[tokens_ - 1], state_.data, state_.data);
  kernels_.add_matmul({.m = key_dim_, .n = value_dim_, .k = tokens_}, as_transposed(scaled_), updates_, state_);
}

// Computes the gradients of u, then by back substitution those of r, which are those of v.
void DeltaChunk::backward_updates(Rows grad_outputs, Rows grad_state, const DeltaRows& grads) {
  scale_rows(key_, key_dim_, decays_[tokens_ - 1], scaled_);
  zero_rows(grad_residuals_, tokens_, value_dim_);
  kernels_.add_matmul({.m = tokens_, .n = value_dim_, .k = key_dim_}, as_is(scaled_), grad_state, grad_residuals_);
  kernels_.add_matmul({.m = tokens_, .n = value_dim_, .k = tokens_}, as_transposed(query_pairs_), grad_outputs, grad_residuals_);
  for (std::int64_t i = tokens_ - 1; i >= 0; --i) {
    if (const std::int64_t later = tokens_ - 1 - i; later > 0) {
      kernels_.add_matmul({.m = 1, .n = value_dim_, .k = later}, as_transposed({key_pairs_[i + 1] + i, key_pairs_.stride}),
                          {grad_residuals_[i + 1], grad_residuals_.stride}, {.data = grad_residuals_[i]});
    }
    *grads.beta[i] = kernels_.dot(value_dim_, grad_residuals_[i], residuals_[i]);
    kernels_.scale(value_dim_, beta_[i], grad_residuals_[i], grad_residuals_[i]);
    std::copy_n(grad_residuals_[i], value_dim_, grads.value[i]);
  }
}

// Backpropagates through A and M, to queries, keys and decays.
void DeltaChunk::backward_pairs(Rows grad_outputs) {
  transpose_rows(updates_, tokens_, value_dim_, updates_transposed_);
  pair_products(grad_outputs, updates_transposed_, value_dim_, grad_query_pairs_);
  pair_products(grad_residuals_, updates_transposed_, value_dim_, grad_key_pairs_);
  for (std::int64_t i = 0; i < tokens_; ++i) {
    for (std::int64_t j = 0; j < i; ++j) {
      const float grad = grad_query_pairs_[i][j] * query_pairs_[i][j] + grad_key_pairs_[i][j] * key_pairs_[i][j];
      grad_log_gamma_[i] += grad;
      grad_log_gamma_[j] -= grad;
    }
  }
  mask_and_decay(grad_query_pairs_, 1, 1);
  mask_and_decay(grad_key_pairs_, 0, -1);
  const MatmulSize size{.m = tokens_, .n = key_dim_, .k = tokens_};
  kernels_.add_matmul(size, as_is(grad_query_pairs_), key_, grad_query_);
  kernels_.add_matmul(size, as_transposed(grad_query_pairs_), query_, grad_key_);
  kernels_.add_matmul(size, as_is(grad_key_pairs_), key_, grad_key_);
  kernels_.add_matmul(size, as_transposed(grad_key_pairs_), key_, grad_key_);
}

// Backpropagates through rows_i = sign gamma_i S^T x_i, to x and the decays. state_transposed_ holds S^T.
void DeltaChunk::backward_through_state(Rows grad_rows, Rows normalized, float sign, Rows grad) {
  zero_rows(scaled_, tokens_, key_dim_);
  kernels_.add_matmul({.m = tokens_, .n = key_dim_, .k = value_dim_}, as_is(grad_rows), state_transposed_, scaled_);
  for (std::int64_t i = 0; i < tokens_; ++i) {
    kernels_.add_scaled(key_dim_, sign * gamma_[i], scaled_[i], grad[i]);
    grad_log_gamma_[i] += sign * gamma_[i] * kernels_.dot(key_dim_, scaled_[i], normalized[i]);
  }
}

// Backpropagates through S', to keys and decays.
void DeltaChunk::backward_next_state(Rows grad_state) {
  const std::int64_t last = tokens_ - 1;
  transpose_rows(grad_state, key_dim_, value_dim_, state_transposed_);
  zero_rows(scaled_, tokens_, key_dim_);
  kernels_.add_matmul({.m = tokens_, .n = key_dim_, .k = value_dim_}, as_is(updates_), state_transposed_, scaled_);
  for (std::int64_t j = 0; j < tokens_; ++j) {
    kernels_.add_scaled(key_dim_, decays_[last][j], scaled_[j], grad_key_[j]);
    const float grad = j < last ? decays_[last][j] * kernels_.dot(key_dim_, scaled_[j], key_[j]) : 0;
    grad_log_gamma_[last] += grad;
    grad_log_gamma_[j] -= grad;
  }
  grad_log_gamma_[last] += gamma_[last] * kernels_.dot(key_dim_ * value_dim_, grad_state.data, state_.data);
}

// For y = f x with f = length / |x|: dx = f (dy - y (dy . y) / length^2).
void DeltaChunk::backward_normalize(Rows normalized, Rows grad, float length, const PerToken& factors, Rows to) const {
  for (std::int64_t i = 0; i < tokens_; ++i) {
    const float along = kernels_.dot(key_dim_, grad[i], normalized[i]) / (length * length);
    kernels_.add_scaled(key_dim_, -along, normalized[i], grad[i]);
    kernels_.add_scaled(key_dim_, factors[i], grad[i], to[i]);
  }
}

void DeltaChunk::backward(Rows grad_outputs, float* grad_state, const DeltaRows& grads) {
  const Rows grad_state_rows{.data = grad_state, .stride = value_dim_};
  grad_log_gamma_.fill(0);
  zero_rows(grad_query_, tokens_, key_dim_);
  zero_rows(grad_key_, tokens_, key_dim_);
  pair_products(query_, key_transposed_, key_dim_, query_pairs_);
  mask_and_decay(query_pairs_, 1, 1);
  backward_updates(grad_outputs, grad_state_rows, grads);
  backward_pairs(grad_outputs);
  backward_next_state(grad_state_rows);
  transpose_rows(state_, key_dim_, value_dim_, state_transposed_);
  backward_through_state(grad_outputs, query_, 1, grad_query_);
  backward_through_state(grad_residuals_, key_, -1, grad_key_);
  backward_normalize(query_, grad_query_, query_length_, query_factors_, grads.query);
  backward_normalize(key_, grad_key_, 1, key_factors_, grads.key);
  float later = 0;
  for (std::int64_t i = tokens_ - 1; i >= 0; --i) {
    later += grad_log_gamma_[i];
    *grads.log_decay[i] = later;
  }

  const MatmulSize size{.m = key_dim_, .n = value_dim_, .k = tokens_};
  kernels_.scale(key_dim_ * value_dim_, gamma_[tokens_ - 1], grad_state, grad_state);
  scale_rows(query_, key_dim_, gamma_.data(), scaled_);
  kernels_.add_matmul(size, as_transposed(scaled_), grad_outputs, grad_state_rows);
  for (std::int64_t i = 0; i < tokens_; ++i) {
    kernels_.scale(key_dim_, -gamma_[i], key_[i], scaled_[i]);
  }
  kernels_.add_matmul(size, as_transposed(scaled_), grad_residuals_, grad_state_rows);
}

}  // namespace rhea::ops::cpu
