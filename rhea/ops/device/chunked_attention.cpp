#include "rhea/ops/device/chunked_attention.h"

#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/gemm.h"
#include "rhea/ops/gradient.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/zeros_like.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <vector>

namespace rhea::ops {
namespace {

struct QueryChunk {
  std::int64_t first_query, queries, first_key, keys;

  // Of x [batch, kv_heads, keys, head_dim].
  at::Tensor keys_of(const at::Tensor& x) const { return x.narrow(2, first_key, keys); }
};

// The query heads that share a key head are stacked as the rows of one matmul, so keys and values are never repeated.
class ChunkedPass {
 public:
  ChunkedPass(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value, const at::Tensor& first_keys,
              const at::Tensor& sinks, std::int64_t chunk_scores)
      : query_(query.detach()),
        key_(key.detach()),
        value_(value.detach()),
        sinks_(sinks.defined() ? sinks.detach().to(sum_dtype(query.scalar_type())) : sinks),
        first_keys_(to_device(first_keys, query.device())),
        scale_(1 / std::sqrt(static_cast<double>(query.size(3)))) {
    const std::int64_t queries = query.numel() > 0 ? query.size(1) : 0, past = key.size(1) - query.size(1);
    const std::int64_t per_query = std::max<std::int64_t>(1, query.size(0) * query.size(2) * key.size(1));
    const std::int64_t step = std::max<std::int64_t>(1, chunk_scores / per_query);
    for (std::int64_t begin = 0; begin < queries; begin += step) {
      const std::int64_t count = std::min(step, queries - begin);
      const auto first = first_keys.narrow(1, begin, count).min().item<std::int64_t>();
      chunks_.push_back({.first_query = begin, .queries = count, .first_key = first, .keys = past + begin + count - first});
    }
  }

  at::Tensor forward() const {
    const at::Tensor key = heads_first(key_), value = heads_first(value_), output = at::empty(query_.sizes(), query_.options());
    for (const QueryChunk& chunk : chunks_) {
      store(output, chunk, probabilities(chunk, load(query_, chunk), key).narrow(-1, 0, chunk.keys).matmul(chunk.keys_of(value)));
    }
    return output;
  }

  // With P = softmax(S) and O = P V: dV = P^T dO, dP = dO V^T, and dS = P (dP - rowsum(P dP)).
  std::vector<at::Tensor> backward(const at::Tensor& grad) const {
    const at::Tensor key = heads_first(key_), value = heads_first(value_);
    const at::Tensor grad_query = at::empty(query_.sizes(), query_.options());
    const at::Tensor grad_key = at::zeros_like(key), grad_value = at::zeros_like(value);
    const at::Tensor grad_sinks = sinks_.defined() ? at::zeros_like(sinks_) : sinks_;
    for (const QueryChunk& chunk : chunks_) {
      const at::Tensor query = load(query_, chunk), grad_output = load(grad, chunk);
      const at::Tensor all = probabilities(chunk, query, key), p = all.narrow(-1, 0, chunk.keys);
      chunk.keys_of(grad_value).add_(p.mT().matmul(grad_output));
      const at::Tensor grad_scores = grad_output.matmul(chunk.keys_of(value).mT()).mul_(p);
      const at::Tensor row_sums = grad_scores.sum(-1, /*keepdim=*/true);
      grad_scores.addcmul_(p, row_sums, -1).mul_(scale_);
      if (sinks_.defined()) {
        grad_sinks.sub_((all.narrow(-1, chunk.keys, 1) * row_sums).reshape({-1, sinks_.size(0), chunk.queries}).sum({0, 2}));
      }
      store(grad_query, chunk, grad_scores.matmul(chunk.keys_of(key)));
      chunk.keys_of(grad_key).add_(grad_scores.mT().matmul(query));
    }
    const auto like_key = [this](const at::Tensor& x) { return x.transpose(1, 2).to(key_.scalar_type()).contiguous(); };
    return {grad_query, like_key(grad_key), like_key(grad_value), sinks_.defined() ? grad_sinks.to(at::kFloat) : grad_sinks};
  }

 private:
  static at::Tensor heads_first(const at::Tensor& x) { return x.transpose(1, 2).to(sum_dtype(x.scalar_type())).contiguous(); }

  // [batch, queries, heads, head_dim] -> the chunk's [batch, kv_heads, group * queries, head_dim], and back.
  at::Tensor load(const at::Tensor& x, const QueryChunk& chunk) const {
    return heads_first(x.narrow(1, chunk.first_query, chunk.queries)).view({x.size(0), key_.size(2), -1, x.size(3)});
  }
  static void store(const at::Tensor& x, const QueryChunk& chunk, const at::Tensor& values) {
    x.narrow(1, chunk.first_query, chunk.queries).transpose(1, 2).copy_(values.reshape({x.size(0), x.size(2), -1, x.size(3)}));
  }

  // With sinks, theirs are one more column.
  at::Tensor probabilities(const QueryChunk& chunk, const at::Tensor& query, const at::Tensor& key) const {
    const at::Tensor position = at::arange(chunk.first_key, chunk.first_key + chunk.keys, first_keys_.options());
    const at::Tensor last = position.narrow(0, chunk.keys - chunk.queries, chunk.queries).unsqueeze(1);
    const at::Tensor first = first_keys_.narrow(1, chunk.first_query, chunk.queries).unsqueeze(2);
    const at::Tensor hidden = position.lt(first).logical_or_(position.gt(last)).unsqueeze(1).unsqueeze(1);
    const at::Tensor scores = query.matmul(chunk.keys_of(key).mT()).mul_(scale_);
    scores.unflatten(2, {-1, chunk.queries}).masked_fill_(hidden, -std::numeric_limits<double>::infinity());
    if (!sinks_.defined()) {
      return scores.softmax(-1);
    }
    const at::Tensor of_rows = sinks_.unsqueeze(1).expand({-1, chunk.queries}).reshape({1, key_.size(2), -1, 1});
    return at::cat({scores, of_rows.expand({scores.size(0), -1, -1, -1})}, -1).softmax(-1);
  }

  at::Tensor query_, key_, value_, sinks_, first_keys_;
  double scale_;
  std::vector<QueryChunk> chunks_;
};

}  // namespace

at::Tensor chunked_attention(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                             const at::Tensor& first_keys, const at::Tensor& sinks, std::int64_t chunk_scores) {
  const ChunkedPass pass(query, key, value, first_keys, sinks, chunk_scores);
  return with_gradient("chunked_attention", {query, key, value, sinks}, {pass.forward()},
                       [pass](at::TensorList grad) { return pass.backward(grad[0]); })[0];
}

std::vector<at::Tensor> chunked_attention_backward(const at::Tensor& grad, const at::Tensor& query, const at::Tensor& key,
                                                   const at::Tensor& value, const at::Tensor& first_keys,
                                                   const at::Tensor& sinks) {
  return ChunkedPass(query, key, value, first_keys, sinks, kChunkScores).backward(grad);
}

}  // namespace rhea::ops
