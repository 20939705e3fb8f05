#include "rhea/ops/paged_attention.h"

#include "rhea/core/work_meter.h"
#include "rhea/ops/attention.h"
#include "rhea/ops/cpu/attention.h"
#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/cpu/task_queue.h"
#include "rhea/ops/cpu/token_attention.h"
#include "rhea/ops/device/attention/batches.h"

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
};

struct PagedQuery {
  std::int64_t row;
  Slots slots;  // that it sees
};

Slots last_slots(Slots slots, std::int64_t count) {
  return count > 0 && count < std::ssize(slots) ? slots.last(count) : slots;
}

// Gathering and packing the keys pays only for many queries with many keys.
bool prefers_blocks(const PagedSegment& segment) {
  return segment.queries >= 8 && segment.queries * std::ssize(segment.slots) >= 4096;
}

void attend_gathered(const PagedTensors& all, const PagedSegment& segment, std::int64_t window) {
  const Slots slots = segment.visible_slots(window);
  const at::Tensor index = at::tensor(at::ArrayRef<std::int32_t>(slots.data(), slots.size()), at::kInt).to(all.keys.device());
  const at::Tensor query = all.query.narrow(0, segment.first_query, segment.queries).unsqueeze(0);
  const at::Tensor key = all.keys.index_select(0, index).unsqueeze(0), value = all.values.index_select(0, index).unsqueeze(0);
  const at::Tensor output = all.output.narrow(0, segment.first_query, segment.queries).unsqueeze(0);
  if (!cpu::has_kernels_for(query)) {
    output.copy_(cached_attention(query, key, value, window));
    return;
  }
  const at::Tensor starts =
      window > 0 ? (at::arange(index.size(0), at::kInt) - (window - 1)).clamp_min(0).unsqueeze(0) : at::Tensor();
  output.copy_(cpu::attention_forward(query, key, value, starts).output);
}

// Computes `heads` query heads that share a key-value head. They take turns on each part of the cache, which stays in L1.
template <class T>
void attend_heads(const PagedTensors& all, const PagedQuery& query, std::int64_t first_head, std::int64_t heads) {
  const std::int64_t head_dim = all.query.size(2), tokens = std::ssize(query.slots);
  const std::int64_t parts = (tokens + cpu::kTokensPerPart - 1) / cpu::kTokensPerPart;
  const std::int64_t kv_offset = first_head / (all.query.size(1) / all.keys.size(1)) * head_dim;
  const std::int64_t offset = (query.row * all.query.size(1) + first_head) * head_dim;
  std::vector<float> sums(heads * parts * head_dim);
  std::vector<cpu::PartWeights> weights(heads * parts);
  cpu::TokenAttention<T> problem{.head_dim = head_dim,
                                 .keys = all.keys.const_data_ptr<T>() + kv_offset,
                                 .values = all.values.const_data_ptr<T>() + kv_offset,
                                 .row_stride = all.keys.stride(0)};
  const T* queries = all.query.const_data_ptr<T>() + offset;
  for (std::int64_t part = 0; part < parts; ++part) {
    problem.tokens = std::min(tokens - part * cpu::kTokensPerPart, cpu::kTokensPerPart);
    problem.slots = query.slots.data() + part * cpu::kTokensPerPart;
    for (std::int64_t head = 0; head < heads; ++head) {
      problem.query = queries + head * head_dim;
      weights[head * parts + part] = cpu::attend_part<T>(problem, sums.data() + (head * parts + part) * head_dim);
    }
  }
  for (std::int64_t head = 0; head < heads; ++head) {
    cpu::merge_parts<T>(parts, weights.data() + head * parts, head_dim, sums.data() + head * parts * head_dim,
                        all.output.mutable_data_ptr<T>() + offset + head * head_dim);
  }
}

void attend_in_place(const PagedTensors& all, std::span<const PagedQuery> queries) {
  const std::int64_t count = std::ssize(queries), heads = all.query.size(1), kv_heads = all.keys.size(1);
  const std::int64_t heads_per_task = count * kv_heads >= std::int64_t{2} * cpu::num_workers() ? heads / kv_heads : 1;
  cpu::with_element_type(all.query.scalar_type(), [&]<class T>(T) {
    cpu::run_tasks(count * heads / heads_per_task, [&](std::int64_t task, int /*worker*/) {
      attend_heads<T>(all, queries[task % count], task / count * heads_per_task, heads_per_task);
    });
  });
}

}  // namespace

Slots PagedSegment::visible_slots(std::int64_t window) const {
  return last_slots(slots, window > 0 ? window + queries - 1 : 0);
}

at::Tensor paged_attention(const at::Tensor& query, const at::Tensor& keys, const at::Tensor& values,
                           std::span<const PagedSegment> segments, std::int64_t window, std::shared_ptr<VarlenBatch>* layout) {
  const WorkScope scope(Work::kAttention);
  if (query.is_cuda()) {
    std::shared_ptr<VarlenBatch> own;
    std::shared_ptr<VarlenBatch>& batch = layout != nullptr ? *layout : own;
    if (!batch) {
      batch = batch_of_segments(segments, window, query.device());
    }
    return batch->attend(query, keys, values, window);
  }
  const PagedTensors all{
      .query = query.contiguous(), .keys = keys, .values = values, .output = at::empty(query.sizes(), query.options())};
  const bool has_kernel = cpu::has_kernels_for(query) && query.size(2) % cpu::kTokenHeadMultiple == 0;
  std::vector<PagedQuery> in_place;
  for (const PagedSegment& segment : segments) {
    if (!has_kernel || prefers_blocks(segment)) {
      attend_gathered(all, segment, window);
      continue;
    }
    for (std::int64_t i = 0; i < segment.queries; ++i) {
      const Slots visible = segment.slots.first(segment.slots.size() - segment.queries + i + 1);
      in_place.push_back({.row = segment.first_query + i, .slots = last_slots(visible, window)});
    }
  }
  if (!in_place.empty()) {
    attend_in_place(all, in_place);
  }
  return all.output;
}

}  // namespace rhea::ops
