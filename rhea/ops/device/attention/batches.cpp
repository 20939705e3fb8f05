#include "rhea/ops/device/attention/batches.h"

#include "rhea/ops/device/host_copy.h"

#include <ATen/ops/tensor.h>

#include <utility>

namespace rhea::ops {
namespace {

std::shared_ptr<VarlenBatch> find_documents(const at::Tensor& document_starts) {
  const at::Tensor host = on_host(document_starts).contiguous();
  const std::int32_t* starts = host.const_data_ptr<std::int32_t>();
  const std::int64_t seq = host.size(1);
  std::vector<AttentionSpan> spans;
  for (std::int64_t i = 0; i < host.numel(); ++i) {
    if (starts[i] == i % seq) {
      spans.emplace_back();
    } else if (starts[i] != starts[i - 1]) {
      return nullptr;
    }
    ++spans.back().queries;
    ++spans.back().keys;
  }
  return std::make_shared<VarlenBatch>(std::move(spans));
}

}  // namespace

std::shared_ptr<VarlenBatch> batch_of_sequences(const at::Tensor& query, const at::Tensor& key) {
  const AttentionSpan each{.queries = query.size(1), .keys = key.size(1)};
  return std::make_shared<VarlenBatch>(std::vector(query.size(0), each));
}

std::shared_ptr<VarlenBatch> batch_of_documents(const at::Tensor& document_starts) {
  std::any* slot = derived_slot(document_starts);
  if (slot == nullptr) {
    return find_documents(document_starts);
  }
  if (slot->type() != typeid(std::shared_ptr<VarlenBatch>)) {
    *slot = find_documents(document_starts);
  }
  return std::any_cast<std::shared_ptr<VarlenBatch>>(*slot);
}

std::shared_ptr<VarlenBatch> batch_of_chunk(const at::Tensor& document_starts, std::int64_t chunk, at::Device gpu) {
  const auto starts = document_starts.accessor<std::int32_t, 2>();
  const std::int64_t seq = starts.size(1);
  std::vector<AttentionSpan> spans;
  std::vector<std::int64_t> key_rows;
  for (std::int64_t row = 0; row < starts.size(0); ++row) {
    for (std::int64_t token = seq - chunk; token < seq; ++token) {
      if (token == seq - chunk || starts[row][token] != starts[row][token - 1]) {
        spans.emplace_back();
      }
      ++spans.back().queries;
      for (std::int64_t& keys = spans.back().keys; starts[row][token] + keys <= token; ++keys) {
        key_rows.push_back((row * seq) + starts[row][token] + keys);
      }
    }
  }
  return std::make_shared<VarlenBatch>(std::move(spans), to_device(at::tensor(key_rows, at::kLong), gpu));
}

std::shared_ptr<VarlenBatch> batch_of_tree(std::span<const std::int32_t> parents, at::Device gpu) {
  std::vector<AttentionSpan> spans;
  std::vector<std::int64_t> key_rows;
  std::vector<std::int64_t> path;
  for (std::int64_t token = 0; token < std::ssize(parents); ++token) {
    if (token == 0 || parents[token] != token - 1) {
      while (!path.empty() && path.back() != parents[token]) {
        path.pop_back();
      }
      spans.push_back({.queries = 0, .keys = std::ssize(path)});
      key_rows.insert(key_rows.end(), path.begin(), path.end());
    }
    path.push_back(token);
    key_rows.push_back(token);
    ++spans.back().queries;
    ++spans.back().keys;
  }
  if (key_rows.size() == parents.size()) {  // nothing is shared
    return std::make_shared<VarlenBatch>(std::move(spans));
  }
  return std::make_shared<VarlenBatch>(std::move(spans), to_device(at::tensor(key_rows, at::kLong), gpu));
}

std::shared_ptr<VarlenBatch> batch_of_segments(std::span<const PagedSegment> segments, std::int64_t window, at::Device gpu) {
  std::vector<AttentionSpan> spans;
  std::vector<std::int64_t> key_rows;
  for (const PagedSegment& segment : segments) {
    const std::span<const std::int32_t> slots = segment.visible_slots(window);
    spans.push_back({.queries = segment.queries, .keys = std::ssize(slots)});
    key_rows.insert(key_rows.end(), slots.begin(), slots.end());
  }
  return std::make_shared<VarlenBatch>(std::move(spans), to_device(at::tensor(key_rows, at::kLong), gpu));
}

}  // namespace rhea::ops
