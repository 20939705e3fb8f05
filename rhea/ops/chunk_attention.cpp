#include "rhea/ops/chunk_attention.h"

#include "rhea/core/work_meter.h"
#include "rhea/ops/cpu/attention.h"
#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/device/attention/batches.h"
#include "rhea/ops/device/chunked_attention.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/gradient.h"
#include "rhea/ops/sinks.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/constant_pad_nd.h>
#include <ATen/ops/scaled_dot_product_attention.h>

#include <vector>

namespace rhea::ops {
namespace {

// Of `matmuls` matmuls over all pairs of a query and a key that it sees.
WorkAmount chunk_amount(const at::Tensor& query, const at::Tensor& starts, int matmuls) {
  const std::int64_t chunk = query.size(1), first = starts.size(1) - chunk;
  const std::int64_t pairs =
      query.size(0) * chunk * (2 * first + chunk + 1) / 2 - starts.narrow(1, first, chunk).sum().item<std::int64_t>();
  const double each = 2.0 * static_cast<double>(pairs * query.size(2) * query.size(3));
  return {.flops = matmuls * each, .recomputed_flops = matmuls == 5 ? each : 0};
}

at::Tensor blocked_chunk_attention(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                                   const at::Tensor& starts, const at::Tensor& sinks) {
  const auto with_dense_heads = [](const at::Tensor& x) { return x.stride(3) == 1 ? x.detach() : x.detach().contiguous(); };
  const at::Tensor q = with_dense_heads(query), k = with_dense_heads(key), v = with_dense_heads(value);
  const WorkScope scope(Work::kAttention, [&] { return chunk_amount(q, starts, 2); });
  const cpu::AttentionResult saved = cpu::attention_forward(q, k, v, starts, {}, sinks);
  // The backward kernel takes a row for every token. Those before the chunk get probabilities of zero, and are mostly skipped.
  auto backward = [=, wants_sinks = needs_gradient(sinks)](at::TensorList grad) {
    constexpr float kNoProbability = 1e30F;
    const WorkScope backward_scope(Work::kAttention, [&] { return chunk_amount(q, starts, 5); });
    const std::int64_t first = k.size(1) - q.size(1);
    const auto padded = [first](const at::Tensor& x) { return at::constant_pad_nd(x, {0, 0, 0, 0, first, 0}).contiguous(); };
    saved.log_sum_exp.narrow(2, 0, first).fill_(kNoProbability);
    const auto grads =
        cpu::attention_backward(padded(grad[0]), padded(q), k, v, {padded(saved.output), saved.log_sum_exp}, starts, {}, first);
    return std::vector{grads[0].narrow(1, first, q.size(1)), grads[1], grads[2],
                       wants_sinks ? cpu::gradient_of_sinks(grad[0], saved) : at::Tensor()};
  };
  return with_gradient("chunk_attention", {query, key, value, sinks}, {saved.output}, std::move(backward))[0];
}

// For the dtypes that the CPU kernels lack.
at::Tensor masked_chunk_attention(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                                  const at::Tensor& starts, const at::Tensor& sinks) {
  const std::int64_t chunk = query.size(1), first = key.size(1) - chunk, group = query.size(2) / key.size(2);
  if (sinks.defined()) {
    return chunked_attention(query, key, value, starts.narrow(1, first, chunk), sinks);
  }
  const at::Tensor position = at::arange(key.size(1), starts.options());
  const at::Tensor is_past = position.le(position.narrow(0, first, chunk).unsqueeze(1));
  const at::Tensor mask = is_past.logical_and(position.ge(starts.narrow(1, first, chunk).unsqueeze(2))).unsqueeze(1);
  const auto by_head = [group](const at::Tensor& x) { return x.repeat_interleave(group, 2).transpose(1, 2); };
  return at::scaled_dot_product_attention(query.transpose(1, 2), by_head(key), by_head(value), mask).transpose(1, 2).contiguous();
}

}  // namespace

at::Tensor chunk_attention(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                           const at::Tensor& document_starts, std::int64_t window, const at::Tensor& sinks) {
  check_sinks(sinks, query);
  if (query.is_cuda()) {
    return batch_of_chunk(on_host(document_starts), query.size(1), query.device())->attend(query, key, value, window, sinks);
  }
  at::Tensor starts = document_starts.contiguous();
  if (window > 0) {
    starts = starts.maximum(at::arange(key.size(1), starts.options()) - (window - 1));
  }
  return cpu::has_kernels_for(query) ? blocked_chunk_attention(query, key, value, starts, sinks)
                                     : masked_chunk_attention(query, key, value, starts, sinks);
}

}  // namespace rhea::ops
