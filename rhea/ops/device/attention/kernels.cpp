#include "rhea/ops/device/attention/kernels.h"

#include "rhea/ops/device/chunked_attention.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/ops/sinks.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/_efficient_attention_backward.h>
#include <ATen/ops/_efficient_attention_forward.h>
#include <ATen/ops/_flash_attention_backward.h>
#include <ATen/ops/_flash_attention_forward.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/searchsorted.h>
#include <ATen/ops/zeros.h>

#include <algorithm>
#include <optional>

namespace rhea::ops {
namespace {

// custom_mask_type of the memory-efficient kernel.
constexpr std::int64_t kNoMask = 0;
constexpr std::int64_t kCausalFromBottomRight = 2;

// Returns [1, tokens, heads, head_dim] each: the memory-efficient kernel has no grouped queries.
AttentionInputs with_repeated_heads(const AttentionInputs& inputs) {
  const std::int64_t group = inputs.query.size(1) / inputs.key.size(1);
  const auto repeat = [group](const at::Tensor& x) {
    return x.unsqueeze(2).expand({-1, -1, group, -1}).contiguous().flatten(1, 2).unsqueeze(0);
  };
  return {.query = inputs.query.unsqueeze(0), .key = repeat(inputs.key), .value = repeat(inputs.value)};
}

at::Tensor sum_repeated_heads(const at::Tensor& grad, std::int64_t kv_heads) {
  return grad.size(2) == kv_heads ? grad[0] : grad[0].unflatten(1, {kv_heads, -1}).sum(2);
}

// The memory-efficient kernel has [spans, heads, padded queries of a span]. Returns [queries, heads].
at::Tensor by_query(const at::Tensor& log_sum_exp, const SpanOffsets& offsets) {
  TORCH_INTERNAL_ASSERT(log_sum_exp.dim() == 3 && log_sum_exp.size(0) == offsets.queries.size(0) - 1 &&
                        log_sum_exp.size(2) >= offsets.longest.queries);
  const at::Tensor query = at::arange(offsets.total.queries, offsets.queries.options());
  const at::Tensor span = at::searchsorted(offsets.queries, query, /*out_int32=*/false, /*right=*/true) - 1;
  const at::Tensor row = (span * log_sum_exp.size(2)) + (query - offsets.queries.index_select(0, span));
  return log_sum_exp.transpose(1, 2).flatten(0, 1).index_select(0, row);
}

// Adds the sinks to a pass without them, whose log-sum-exp is [queries, heads]. They scale each query's probabilities by one
// factor. In backward, the kernel gets the scaled output, and that factor as a part of the gradient.
AttentionPass with_sinks(const AttentionPass& pass, const at::Tensor& log_sum_exp, const at::Tensor& sinks) {
  TORCH_INTERNAL_ASSERT(log_sum_exp.sizes() == pass.output.sizes().slice(0, 2));
  const at::Tensor lead = (log_sum_exp - sinks).contiguous();
  const auto scaled = [lead](const at::Tensor& x) { return (x * lead.sigmoid().unsqueeze(-1)).to(x.scalar_type()); };
  auto backward = [lead, scaled, of_kernel = pass.backward](const AttentionInputs& saved, const at::Tensor& output,
                                                            const at::Tensor& grad) {
    AttentionInputs grads = of_kernel(saved, output, scaled(grad));
    grads.sinks = sink_gradient(lead.neg().sigmoid(), output, grad);
    return grads;
  };
  return {.output = scaled(pass.output), .backward = std::move(backward)};
}

// With one query per span, the heads that share a key head act as queries of that head, so the KV cache is not repeated.
AttentionPass efficient_decode(const AttentionInputs& inputs, const SpanOffsets& offsets) {
  const at::Tensor grouped = inputs.query.unflatten(1, {inputs.key.size(1), -1}).transpose(1, 2).contiguous();
  const std::int64_t group = grouped.size(1);
  const auto results = at::_efficient_attention_forward(grouped.flatten(0, 1).unsqueeze(0), inputs.key.unsqueeze(0),
                                                        inputs.value.unsqueeze(0), /*bias=*/std::nullopt, offsets.queries * group,
                                                        offsets.keys, group, offsets.longest.keys, /*dropout_p=*/0.0, kNoMask,
                                                        /*compute_log_sumexp=*/inputs.sinks.defined());
  const AttentionPass pass{.output = std::get<0>(results).view(grouped.sizes()).transpose(1, 2).reshape(inputs.query.sizes())};
  return inputs.sinks.defined() ? with_sinks(pass, std::get<1>(results).narrow(2, 0, group).flatten(1), inputs.sinks) : pass;
}

}  // namespace

SpanOffsets::SpanOffsets(std::span<const AttentionSpan> spans, at::Device gpu) {
  const at::Tensor host = at::zeros({2, std::ssize(spans) + 1}, at::kInt);
  auto ends = host.accessor<std::int32_t, 2>();
  for (std::int64_t i = 0; i < std::ssize(spans); ++i) {
    total.queries += spans[i].queries;
    total.keys += spans[i].keys;
    longest.queries = std::max(longest.queries, spans[i].queries);
    longest.keys = std::max(longest.keys, spans[i].keys);
    ends[0][i + 1] = static_cast<std::int32_t>(total.queries);
    ends[1][i + 1] = static_cast<std::int32_t>(total.keys);
  }
  const at::Tensor both = to_device(host, gpu);
  queries = both[0];
  keys = both[1];
}

AttentionPass flash_kernel(const AttentionInputs& inputs, const SpanOffsets& offsets, const AttentionOptions& options) {
  // With max_q = 1 and no window on either side, libtorch takes a path for decoding, which has no backward pass and
  // leaves its log-sum-exp in another layout.
  const std::int64_t least = options.has_backward || inputs.sinks.defined() ? 2 : 1;
  const std::int64_t max_q = std::max(offsets.longest.queries, least);
  const std::int64_t max_k = std::max(offsets.longest.keys, least);
  const bool is_causal = options.window == 0;
  const std::int64_t left = options.window - 1;
  const std::int64_t right = is_causal && max_q == 1 ? -1 : 0;
  at::Tensor output;
  at::Tensor log_sum_exp;
  at::Tensor rng_state;
  at::Tensor unused;
  std::tie(output, log_sum_exp, rng_state, unused, std::ignore) = at::_flash_attention_forward(
      inputs.query, inputs.key, inputs.value, offsets.queries, offsets.keys, max_q, max_k, /*dropout_p=*/0.0, is_causal,
      /*return_debug_mask=*/false, /*scale=*/std::optional<double>(), left, right);
  auto backward = [=](const AttentionInputs& saved, const at::Tensor& result, const at::Tensor& grad) {
    const auto [query, key, value] = at::_flash_attention_backward(
        grad, saved.query, saved.key, saved.value, result, log_sum_exp, offsets.queries, offsets.keys, max_q, max_k,
        /*dropout_p=*/0.0, is_causal, rng_state, unused, /*scale=*/std::nullopt, left, right);
    return AttentionInputs{.query = query, .key = key, .value = value};
  };
  const AttentionPass pass{.output = output, .backward = std::move(backward)};
  return inputs.sinks.defined() ? with_sinks(pass, log_sum_exp.t(), inputs.sinks) : pass;
}

AttentionPass efficient_kernel(const AttentionInputs& inputs, const SpanOffsets& offsets, const AttentionOptions& options) {
  TORCH_INTERNAL_ASSERT(options.window == 0);
  if (offsets.longest.queries == 1 && !options.has_backward) {
    return efficient_decode(inputs, offsets);
  }
  const AttentionInputs repeated = with_repeated_heads(inputs);
  at::Tensor output;
  at::Tensor log_sum_exp;
  at::Tensor seed;
  at::Tensor seed_offset;
  std::tie(output, log_sum_exp, seed, seed_offset, std::ignore, std::ignore) = at::_efficient_attention_forward(
      repeated.query, repeated.key, repeated.value, /*bias=*/std::nullopt, offsets.queries, offsets.keys, offsets.longest.queries,
      offsets.longest.keys, /*dropout_p=*/0.0, kCausalFromBottomRight,
      /*compute_log_sumexp=*/options.has_backward || inputs.sinks.defined());
  auto backward = [=](const AttentionInputs& saved, const at::Tensor& result, const at::Tensor& grad) {
    const AttentionInputs again = with_repeated_heads(saved);
    const auto [query, key, value, bias] = at::_efficient_attention_backward(
        grad.unsqueeze(0), again.query, again.key, again.value, /*bias=*/std::nullopt, result.unsqueeze(0), offsets.queries,
        offsets.keys, offsets.longest.queries, offsets.longest.keys, log_sum_exp, /*dropout_p=*/0.0, seed, seed_offset,
        kCausalFromBottomRight, /*bias_requires_grad=*/false);
    const std::int64_t kv_heads = saved.key.size(1);
    return AttentionInputs{
        .query = query[0], .key = sum_repeated_heads(key, kv_heads), .value = sum_repeated_heads(value, kv_heads)};
  };
  const AttentionPass pass{.output = output[0], .backward = std::move(backward)};
  return inputs.sinks.defined() ? with_sinks(pass, by_query(log_sum_exp, offsets), inputs.sinks) : pass;
}

AttentionPass chunked_kernel(const AttentionInputs& inputs, const SpanOffsets& offsets, const AttentionOptions& options) {
  const auto [queries, keys] = offsets.total;
  const std::int64_t window = options.window > 0 ? options.window : keys;
  const at::Tensor first_keys = (at::arange(keys - queries, keys, at::kInt) - (window - 1)).clamp_min(0).unsqueeze(0);
  auto backward = [first_keys](const AttentionInputs& saved, const at::Tensor& /*output*/, const at::Tensor& grad) {
    const auto grads = chunked_attention_backward(grad.unsqueeze(0), saved.query.unsqueeze(0), saved.key.unsqueeze(0),
                                                  saved.value.unsqueeze(0), first_keys, saved.sinks);
    return AttentionInputs{.query = grads[0][0], .key = grads[1][0], .value = grads[2][0], .sinks = grads[3]};
  };
  const at::Tensor output =
      chunked_attention(inputs.query.unsqueeze(0), inputs.key.unsqueeze(0), inputs.value.unsqueeze(0), first_keys, inputs.sinks);
  return {.output = output[0], .backward = std::move(backward)};
}

}  // namespace rhea::ops
