#include "rhea/ops/attention.h"

#include "rhea/core/error.h"
#include "rhea/ops/cpu/attention.h"
#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/cpu/task_queue.h"
#include "rhea/ops/cpu/token_attention.h"
#include "rhea/ops/device/attention/batches.h"
#include "rhea/ops/device/chunked_attention.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/gradient.h"
#include "rhea/ops/sinks.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/scaled_dot_product_attention.h>
#include <c10/core/GradMode.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <vector>

namespace rhea::ops {
namespace {

void check_shapes(const char* name, const at::Tensor& query, const at::Tensor& key, const at::Tensor& value) {
  const bool fits = query.dim() == 4 && key.dim() == 4 && key.sizes() == value.sizes() &&
                    key.scalar_type() == query.scalar_type() && value.scalar_type() == query.scalar_type() &&
                    query.size(0) == key.size(0) && query.size(3) == key.size(3) && key.size(2) > 0 &&
                    query.size(2) % key.size(2) == 0;
  if (!fits) {
    fail(
        "{}: expected query [batch, seq, heads, head_dim] and key, value [batch, seq, kv_heads, head_dim] with heads a "
        "multiple of kv_heads; got query {}, key {}, value {}",
        name, fmt::join(query.sizes(), "x"), fmt::join(key.sizes(), "x"), fmt::join(value.sizes(), "x"));
  }
}

// The blocked kernel trusts the starts: it reads memory at them and skips what lies outside a document.
void check_document_starts(const at::Tensor& starts, const at::Tensor& query) {
  if (starts.scalar_type() != at::kInt || starts.dim() != 2 || starts.size(0) != query.size(0) ||
      starts.size(1) != query.size(1)) {
    fail("causal_attention: expected document_starts [{}, {}] int32, got {} {}", query.size(0), query.size(1), starts.sizes(),
         c10::toString(starts.scalar_type()));
  }
  const auto rows = starts.accessor<std::int32_t, 2>();
  for (std::int64_t row = 0; row < starts.size(0); ++row) {
    std::int32_t before = 0;
    for (std::int64_t t = 0; t < starts.size(1); ++t) {
      const std::int32_t start = rows[row][t];
      if (start < before || start > t) {
        fail("causal_attention: document_starts[{}, {}] is {}; expected at least {} (the previous start) and at most {}", row, t,
             start, before, t);
      }
      before = start;
    }
  }
}

at::Tensor with_contiguous_rows(const at::Tensor& x) {
  return x.stride(3) == 1 || x.size(3) == 1 ? x : x.contiguous();
}

// Of `products` products over all pairs of a query and a key that it sees.
WorkAmount attention_amount(const at::Tensor& query, const at::Tensor& document_starts, int products) {
  const std::int64_t batch = query.size(0), seq = query.size(1);
  std::int64_t pairs = batch * seq * (seq + 1) / 2;
  if (document_starts.defined()) {
    pairs -= document_starts.sum().item<std::int64_t>();
  }
  const double each = 2.0 * static_cast<double>(pairs * query.size(2) * query.size(3));
  return {.flops = products * each, .recomputed_flops = products == 5 ? each : 0};  // backward recomputes the scores
}

at::Tensor blocked_attention(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                             const at::Tensor& document_starts, const at::Tensor& sinks) {
  at::Tensor starts;
  if (document_starts.defined()) {
    check_document_starts(document_starts, query);
    starts = document_starts.contiguous();
  }
  const at::Tensor q = with_contiguous_rows(query.detach()), k = with_contiguous_rows(key.detach()),
                   v = with_contiguous_rows(value.detach());
  const auto result = [&] {
    const WorkScope scope(Work::kAttention, [&] { return attention_amount(q, starts, 2); });
    return cpu::attention_forward(q, k, v, starts, {}, sinks);
  }();
  // Saved apart from the tensor that autograd will own, or each would keep the other alive.
  const cpu::AttentionResult saved{result.output.detach(), result.log_sum_exp,
                                   needs_gradient(sinks) ? result.sinks : at::Tensor()};
  auto backward = [=](at::TensorList grad) {
    const WorkScope scope(Work::kAttention, [&] { return attention_amount(q, starts, 5); });
    const auto grads = cpu::attention_backward(with_contiguous_rows(grad[0]), q, k, v, saved, starts);
    return std::vector{grads[0], grads[1], grads[2], cpu::gradient_of_sinks(grad[0], saved)};
  };
  return with_gradient("causal_attention", {query, key, value, sinks}, {result.output}, std::move(backward))[0];
}

// mask [batch, 1, query, key]: true where the query may look.
at::Tensor document_mask(const at::Tensor& document_starts) {
  const at::Tensor position = at::arange(document_starts.size(1), document_starts.options());
  const at::Tensor causal = position.unsqueeze(0).le(position.unsqueeze(1));
  return causal.logical_and(position.ge(document_starts.unsqueeze(2))).unsqueeze(1);
}

at::Tensor aten_attention(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                          const std::optional<at::Tensor>& mask, bool causal) {
  const bool grouped = query.size(2) != key.size(2);
  return at::scaled_dot_product_attention(query.transpose(1, 2), key.transpose(1, 2), value.transpose(1, 2), mask, 0.0, causal,
                                          std::nullopt, grouped)
      .transpose(1, 2)
      .contiguous();
}

bool has_token_kernel(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value) {
  return cpu::has_kernels_for(query) && query.size(1) == 1 && query.size(3) % cpu::kTokenHeadMultiple == 0 &&
         query.is_contiguous() && key.strides() == value.strides() && key.stride(3) == 1;
}

// One query [batch, 1, heads, head_dim].
at::Tensor token_attention(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value, const at::Tensor& sinks) {
  const WorkScope scope(Work::kAttention, [&] {
    return WorkAmount{.flops = 4.0 * static_cast<double>(query.numel()) * static_cast<double>(key.size(1))};
  });
  const std::int64_t kv_heads = key.size(2), head_dim = query.size(3), group = query.size(2) / kv_heads;
  at::Tensor result = at::empty(query.sizes(), query.options());
  cpu::with_element_type(query.scalar_type(), [&]<class T>(T) {
    std::vector<cpu::TokenAttention<T>> problems;
    for (std::int64_t i = 0; i < query.size(0) * kv_heads; ++i) {
      const std::int64_t from = i / kv_heads * key.stride(0) + i % kv_heads * key.stride(2);
      problems.push_back({.tokens = key.size(1),
                          .queries = 1,
                          .heads = group,
                          .head_dim = head_dim,
                          .query = query.const_data_ptr<T>() + i * group * head_dim,
                          .output = result.mutable_data_ptr<T>() + i * group * head_dim,
                          .keys = key.const_data_ptr<T>() + from,
                          .values = value.const_data_ptr<T>() + from,
                          .row_stride = key.stride(1),
                          .sinks = sinks.defined() ? sinks.const_data_ptr<float>() + i % kv_heads * group : nullptr});
    }
    cpu::attend_tokens(problems);
  });
  return result;
}

// Where each token's view begins [batch, seq]: a window is a document that moves with the token.
at::Tensor starts_of_window(const at::Tensor& query, const at::Tensor& document_starts, std::int64_t window, at::Device device) {
  const at::Tensor first = (at::arange(query.size(1), at::TensorOptions(at::kInt).device(device)) - (window - 1)).clamp_min(0);
  return document_starts.defined() ? document_starts.maximum(first) : first.expand({query.size(0), -1}).contiguous();
}

// Counts the FLOPs of a backward pass that opens no WorkScope.
at::Tensor with_backward_flops(const at::Tensor& output, const at::Tensor& query, const at::Tensor& document_starts) {
  const double flops = FlopCounting::current() ? attention_amount(query, document_starts, 4).flops : 0;
  return when_backward(output, [flops] { count_flops(flops); });
}

at::Tensor gpu_attention(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                         const at::Tensor& document_starts, std::int64_t window, const at::Tensor& sinks) {
  const at::Tensor starts = with_host_copy(document_starts), host_starts = starts.defined() ? on_host(starts) : starts;
  if (starts.defined()) {
    check_document_starts(host_starts, query);
  }
  const at::Tensor first_keys = starts_of_window(query, host_starts, window > 0 ? window : query.size(1), at::kCPU);
  const WorkScope scope(Work::kAttention, [&] { return attention_amount(query, first_keys, 2); });
  const auto batch = starts.defined() ? batch_of_documents(starts) : batch_of_sequences(query, key);
  const bool is_fused = batch && batch->has_fused_kernel(query, window);
  const at::Tensor output =
      is_fused ? batch->attend(query, key, value, window, sinks) : chunked_attention(query, key, value, first_keys, sinks);
  return with_backward_flops(output, query, first_keys);
}

// libtorch's attention has no sinks.
at::Tensor plain_attention(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                           const at::Tensor& document_starts, const at::Tensor& sinks) {
  if (sinks.defined()) {
    return chunked_attention(query, key, value, starts_of_window(query, document_starts, query.size(1), at::kCPU), sinks);
  }
  return document_starts.defined() ? aten_attention(query, key, value, document_mask(document_starts), false)
                                   : aten_attention(query, key, value, std::nullopt, true);
}

}  // namespace

at::Tensor causal_attention(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                            const at::Tensor& document_starts, std::int64_t window) {
  return causal_attention(query, key, value, document_starts, window, /*sinks=*/{});
}

at::Tensor causal_attention(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                            const at::Tensor& document_starts, std::int64_t window, const at::Tensor& sinks) {
  check_shapes("causal_attention", query, key, value);
  check_sinks(sinks, query);
  if (query.size(1) != key.size(1)) {
    fail("causal_attention: expected as many keys as queries, got {} queries and {} keys; with a cache, use cached_attention",
         query.size(1), key.size(1));
  }
  if (query.is_cuda()) {
    return gpu_attention(query, key, value, document_starts, window, sinks);
  }
  if (window > 0 && window < query.size(1)) {
    return causal_attention(query, key, value, starts_of_window(query, document_starts, window, query.device()), /*window=*/0,
                            sinks);
  }
  if (cpu::has_kernels_for(query)) {
    return blocked_attention(query, key, value, document_starts, sinks);
  }
  const WorkScope scope(Work::kAttention, [&] { return attention_amount(query, document_starts, 2); });
  return with_backward_flops(plain_attention(query, key, value, document_starts, sinks), query, document_starts);
}

at::Tensor cached_attention(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value, std::int64_t window) {
  return cached_attention(query, key, value, window, /*sinks=*/{});
}

at::Tensor cached_attention(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value, std::int64_t window,
                            const at::Tensor& sinks) {
  check_shapes("cached_attention", query, key, value);
  check_sinks(sinks, query);
  const c10::NoGradGuard no_grad;
  const std::int64_t fresh = query.size(1), total = key.size(1);
  if (fresh > total) {
    fail("cached_attention: got {} new queries but only {} keys; the keys must include those of the new tokens", fresh, total);
  }
  if (fresh == total) {
    return causal_attention(query, key, value, {}, window, sinks);
  }
  const std::int64_t seen = window > 0 ? std::min(total, window + fresh - 1) : total;  // by any of the queries
  const at::Tensor keys = key.narrow(1, total - seen, seen), values = value.narrow(1, total - seen, seen);
  if (query.is_cuda()) {
    return batch_of_sequences(query, keys)->attend(query, keys, values, window, sinks);
  }
  if (has_token_kernel(query, keys, values)) {
    return token_attention(query, keys, values, sinks.defined() ? sinks.contiguous() : sinks);
  }
  if (sinks.defined()) {
    const at::Tensor first_keys = starts_of_window(keys, {}, window > 0 ? window : seen, at::kCPU).narrow(1, seen - fresh, fresh);
    return chunked_attention(query, keys, values, first_keys, sinks);
  }
  if (fresh == 1) {
    return aten_attention(query, keys, values, std::nullopt, false);
  }
  const auto options = query.options().dtype(at::kLong);
  const at::Tensor position = at::arange(seen, options), last = at::arange(seen - fresh, seen, options).unsqueeze(1);
  at::Tensor mask = position.le(last);
  if (window > 0) {
    mask = mask.logical_and(position.gt(last - window));
  }
  return aten_attention(query, keys, values, mask, false);
}

}  // namespace rhea::ops
