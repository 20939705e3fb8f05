#include "rhea/models/model.h"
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

}  // namespace

at::Tensor Model::attend(std::int64_t layer, const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                         const Context& context, std::int64_t window, const at::Tensor& sinks) {
  if (context.attention) {
    return context.attention({.layer = layer, .query = query, .key = key, .value = value, .window = window, .sinks = sinks})
        .flatten(2);
  }
  if (KeyValueCache* cache = context.cache) {
    const at::Tensor keys = append(cache->keys[layer], cache->length, key);
    const at::Tensor values = append(cache->values[layer], cache->length, value);
    return ops::cached_attention(query, keys, values, window, sinks).flatten(2);
  }
  return ops::causal_attention(query, key, value, context.document_starts, window, sinks).flatten(2);
}

}  // namespace rhea
