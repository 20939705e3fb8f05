#include "rhea/models/blocks/attend.h"

#include "rhea/core/error.h"
#include "rhea/ops/attention.h"

#include <ATen/ops/empty.h>

#include <algorithm>
#include <vector>

namespace rhea {
namespace {

// Appends along dimension 1 and returns the whole. The buffer doubles: copying everything for each token would take longer than
// computing it.
at::Tensor append(at::Tensor& buffer, std::int64_t length, const at::Tensor& fresh) {
  const std::int64_t total = length + fresh.size(1);
  if (!buffer.defined() || buffer.size(1) < total) {
    std::vector<std::int64_t> sizes = fresh.sizes().vec();
    sizes[1] = std::max(total, 2 * length);
    const at::Tensor larger = at::empty(sizes, fresh.options());
    if (length > 0) {
      larger.narrow(1, 0, length).copy_(buffer.narrow(1, 0, length));
    }
    buffer = larger;
  }
  buffer.narrow(1, length, fresh.size(1)).copy_(fresh);
  return buffer.narrow(1, 0, total);
}

at::Tensor attend_after(KeyValueCache& cache, const AttentionCall& call) {
  const at::Tensor keys = append(cache.keys[call.layer], cache.length, call.key);
  const at::Tensor values = append(cache.values[call.layer], cache.length, call.value);
  return ops::cached_attention(call.query, keys, values, call.window, call.sinks);
}

}  // namespace

at::Tensor attend_in_context(const AttentionCall& call, const Model::Context& context) {
  if (const auto* attention = context.attention.target<PassAttention>()) {
    return attention->run(call).flatten(2);
  }
  if (context.attention) {
    if (call.sinks.defined()) {
      fail_usage("a recipe's own Context::attention would skip this model's attention sinks");
    }
    return context.attention(call.layer, call.query, call.key, call.value, call.window).flatten(2);
  }
  if (context.cache != nullptr) {
    return attend_after(*context.cache, call).flatten(2);
  }
  return ops::causal_attention(call.query, call.key, call.value, context.document_starts, call.window, call.sinks).flatten(2);
}

}  // namespace rhea
