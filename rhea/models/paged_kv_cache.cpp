#include "rhea/models/paged_kv_cache.h"

#include "rhea/core/error.h"
#include "rhea/ops/cpu/task_queue.h"
#include "rhea/ops/device/host_copy.h"

#include <ATen/ops/empty.h>
#include <ATen/ops/tensor.h>

#include <algorithm>
#include <bit>
#include <cstring>

namespace rhea {
namespace {

// A CPU decodes one KV head at a time, and streams its slots faster if no other head lies between them.
at::Tensor new_pool(std::int64_t slots, const at::Tensor& rows) {
  if (rows.is_cpu() && rows.dim() == 3) {
    return at::empty({rows.size(1), slots, rows.size(2)}, rows.options()).transpose(0, 1);
  }
  std::vector<std::int64_t> sizes = rows.sizes().vec();
  sizes[0] = slots;
  return at::empty(sizes, rows.options());
}

}  // namespace

void PagedKvCache::begin_pass(Sequences sequences, const at::Tensor& sequence_ids, const at::Tensor& positions) {
  const at::Tensor id_tensor = ops::on_host(sequence_ids), position_tensor = ops::on_host(positions);
  const auto ids = id_tensor.accessor<std::int32_t, 2>(), places = position_tensor.accessor<std::int32_t, 2>();
  segments_.clear();
  sequence_of_segment_.clear();
  written_.clear();
  for (std::int64_t t = 0; t < ids.size(1); ++t) {
    const std::int32_t id = ids[0][t], position = places[0][t];
    if (id < 0 || id >= std::ssize(sequences) || position < 0 || position >= std::ssize(sequences[id])) {
      fail("PagedKvCache: sequence {} has no slot for position {}", id, position);
    }
    if (t == 0 || id != ids[0][t - 1] || position != places[0][t - 1] + 1) {
      segments_.push_back({.first_query = t, .queries = 0, .slots = {}});
      sequence_of_segment_.push_back(id);
    }
    ++segments_.back().queries;
    segments_.back().slots = sequences[id].first(position + 1);
    written_.push_back(sequences[id][position]);
  }
  for (const ops::PagedSegment& segment : segments_) {
    const auto [lowest, highest] = std::ranges::minmax(segment.slots);
    if (lowest < 0) {
      fail("PagedKvCache: slot {} is negative", lowest);
    }
    num_slots_ = std::max<std::int64_t>(num_slots_, std::int64_t{highest} + 1);
  }
  layouts_.clear();
  written_on_gpu_ = positions.is_cuda() ? ops::to_device(at::tensor(written_, at::kLong), positions.device()) : at::Tensor();
}

std::vector<RecurrentSegment> PagedKvCache::advance_states() {
  std::vector<RecurrentSegment> recurrent;
  for (const ops::PagedSegment& segment : segments_) {
    RecurrentState& state = *states_.at(sequence_of_segment_[recurrent.size()]);
    state.advance(std::ssize(segment.slots) - segment.queries, segment.queries);
    recurrent.push_back({.first = segment.first_query, .tokens = segment.queries, .state = &state});
  }
  return recurrent;
}

std::vector<std::pair<at::Tensor, std::int64_t>> PagedKvCache::whole_sequences(const at::Tensor& tokens) {
  store(tokens_, tokens);
  std::vector<std::pair<at::Tensor, std::int64_t>> sequences;
  for (const ops::PagedSegment& segment : segments_) {
    const at::Tensor slots = at::tensor(at::ArrayRef(segment.slots.data(), segment.slots.size()), at::kInt);
    sequences.emplace_back(tokens_.index_select(0, ops::to_device(slots, tokens.device())), slots.numel() - segment.queries);
  }
  return sequences;
}

void PagedKvCache::store(at::Tensor& pool, const at::Tensor& rows) const {
  if (!pool.defined() || pool.size(0) < num_slots_) {
    const auto doubled = static_cast<std::int64_t>(std::bit_ceil(static_cast<std::uint64_t>(num_slots_)));
    const at::Tensor larger = new_pool(std::max(num_slots_, std::min(doubled, capacity_)), rows);
    if (pool.defined()) {
      larger.narrow(0, 0, pool.size(0)).copy_(pool);
    }
    pool = larger;
  }
  if (!rows.is_cpu()) {
    pool.index_copy_(0, written_on_gpu_, rows);
    return;
  }
  const at::Tensor source = rows.contiguous();     // index_copy_ would take longer than a decode step's attention
  constexpr std::int64_t kBytesPerTask = 1 << 14;  // new slots take page faults
  const auto bytes = static_cast<std::int64_t>(source.nbytes() / written_.size());
  const std::int64_t pieces = pool.is_contiguous() ? 1 : pool.size(1);
  const std::int64_t piece = bytes / pieces;
  const std::int64_t slots = pool.size(0);
  const auto* from = static_cast<const char*>(source.const_data_ptr());
  auto* to = static_cast<char*>(pool.mutable_data_ptr());
  ops::cpu::run_ranges(std::ssize(written_), kBytesPerTask / bytes, [&](std::int64_t begin, std::int64_t end) {
    for (std::int64_t t = begin; t < end; ++t) {
      for (std::int64_t i = 0; i < pieces; ++i) {
        std::memcpy(to + (i * slots + written_[t]) * piece, from + t * bytes + i * piece, piece);
      }
    }
  });
}

at::Tensor PagedKvCache::attend(std::int64_t layer, const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                                std::int64_t window, const at::Tensor& sinks) {
  keys_.resize(std::max<std::size_t>(keys_.size(), layer + 1));
  values_.resize(keys_.size());
  store(keys_[layer], key[0]);
  store(values_[layer], value[0]);
  return ops::paged_attention(query[0], keys_[layer], values_[layer], segments_, window, &layouts_[window], sinks).unsqueeze(0);
}

}  // namespace rhea
