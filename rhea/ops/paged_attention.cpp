#include "rhea/ops/paged_attention.h"

#include "rhea/core/work_meter.h"
#include "rhea/ops/attention.h"
#include "rhea/ops/cpu/attention.h"
#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/cpu/token_attention.h"
#include "rhea/ops/device/attention/batches.h"
#include "rhea/ops/sinks.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/tensor.h>

#include <algorithm>
#include <vector>

namespace rhea::ops {
namespace {

using Slots = std::span<const std::int32_t>;

struct PagedTensors {
  at::Tensor query, keys, values, output;
  at::Tensor sinks;  // may be undefined
};

Slots last_slots(Slots slots, std::int64_t count) {
  return count > 0 && count < std::ssize(slots) ? slots.last(count) : slots;
}

// Gathering and packing the keys pays only for many queries with many keys.
bool prefers_blocks(const PagedSegment& segment) {
  return segment.queries >= 24 && segment.queries * std::ssize(segment.slots) >= 4096;
}

// Returns [1, slots, kv_heads, head_dim]. index_select() is fast only in the order of memory.
at::Tensor gather_slots(const at::Tensor& pool, const at::Tensor& index) {
  if (pool.is_contiguous()) {
    return pool.index_select(0, index).unsqueeze(0);
  }
  return pool.transpose(0, 1).index_select(1, index).transpose(0, 1).unsqueeze(0);
}

void attend_gathered(const PagedTensors& all, const PagedSegment& segment, std::int64_t window) {
  // Chunks of keys begin at the same positions wherever the segment does, so that the sums keep their order.
  const std::size_t hidden = segment.slots.size() - segment.visible_slots(window).size();
  const Slots slots = segment.slots.subspan(hidden / cpu::kChunk * cpu::kChunk);
  const at::Tensor index = at::tensor(at::ArrayRef<std::int32_t>(slots.data(), slots.size()), at::kInt).to(all.keys.device());
  const at::Tensor query = all.query.narrow(0, segment.first_query, segment.queries).unsqueeze(0);
  const at::Tensor key = gather_slots(all.keys, index), value = gather_slots(all.values, index);
  const at::Tensor output = all.output.narrow(0, segment.first_query, segment.queries).unsqueeze(0);
  if (!cpu::has_kernels_for(query)) {
    output.copy_(cached_attention(query, key, value, window, all.sinks));
    return;
  }
  const at::Tensor starts =
      window > 0 ? (at::arange(index.size(0), at::kInt) - (window - 1)).clamp_min(0).unsqueeze(0) : at::Tensor();
  output.copy_(cpu::attention_forward(query, key, value, starts, {}, all.sinks).output);
}

template <class T>
void attend_in_place(const PagedTensors& all, std::span<const PagedSegment> segments, std::int64_t window) {
  const std::int64_t heads = all.query.size(1), head_dim = all.query.size(2), kv_heads = all.keys.size(1);
  std::vector<cpu::TokenAttention<T>> problems;
  for (const PagedSegment& segment : segments) {
    for (std::int64_t kv_head = 0; kv_head < kv_heads; ++kv_head) {
      const std::int64_t offset = (segment.first_query * heads + kv_head * heads / kv_heads) * head_dim;
      problems.push_back(
          {.tokens = std::ssize(segment.slots),
           .queries = segment.queries,
           .heads = heads / kv_heads,
           .head_dim = head_dim,
           .window = window,
           .query = all.query.const_data_ptr<T>() + offset,
           .output = all.output.mutable_data_ptr<T>() + offset,
           .query_stride = heads * head_dim,
           .keys = all.keys.const_data_ptr<T>() + kv_head * all.keys.stride(1),
           .values = all.values.const_data_ptr<T>() + kv_head * all.keys.stride(1),
           .row_stride = all.keys.stride(0),
           .slots = segment.slots.data(),
           .sinks = all.sinks.defined() ? all.sinks.const_data_ptr<float>() + kv_head * heads / kv_heads : nullptr});
    }
  }
  cpu::attend_tokens(problems);
}

}  // namespace

Slots PagedSegment::visible_slots(std::int64_t window) const {
  return last_slots(slots, window > 0 ? window + queries - 1 : 0);
}

at::Tensor paged_attention(const at::Tensor& query, const at::Tensor& keys, const at::Tensor& values,
                           std::span<const PagedSegment> segments, std::int64_t window, std::shared_ptr<VarlenBatch>* layout) {
  return paged_attention(query, keys, values, segments, window, layout, /*sinks=*/{});
}

at::Tensor paged_attention(const at::Tensor& query, const at::Tensor& keys, const at::Tensor& values,
                           std::span<const PagedSegment> segments, std::int64_t window, std::shared_ptr<VarlenBatch>* layout,
                           const at::Tensor& sinks) {
  check_sinks(sinks, query);
  const WorkScope scope(Work::kAttention);
  if (query.is_cuda()) {
    std::shared_ptr<VarlenBatch> own;
    std::shared_ptr<VarlenBatch>& batch = layout != nullptr ? *layout : own;
    if (!batch) {
      batch = batch_of_segments(segments, window, query.device());
    }
    return batch->attend(query, keys, values, window, sinks);
  }
  const PagedTensors all{.query = query.contiguous(),
                         .keys = keys,
                         .values = values,
                         .output = at::empty(query.sizes(), query.options()),
                         .sinks = sinks.defined() ? sinks.contiguous() : sinks};
  const bool has_kernel = cpu::has_kernels_for(query) && query.size(2) % cpu::kTokenHeadMultiple == 0;
  std::vector<PagedSegment> in_place;
  for (const PagedSegment& segment : segments) {
    if (!has_kernel || prefers_blocks(segment)) {
      attend_gathered(all, segment, window);
    } else {
      in_place.push_back(segment);
    }
  }
  if (!in_place.empty()) {
    cpu::with_element_type(query.scalar_type(), [&]<class T>(T) { attend_in_place<T>(all, in_place, window); });
  }
  return all.output;
}

}  // namespace rhea::ops
