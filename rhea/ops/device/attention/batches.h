// The VarlenBatch of each kind of forward pass. All arguments have been checked.
#pragma once

#include "rhea/ops/device/attention/varlen_batch.h"
#include "rhea/ops/paged_attention.h"

#include <memory>

namespace rhea::ops {

// Makes each sequence of query [batch, queries, ...] and key [batch, keys, ...] a span.
std::shared_ptr<VarlenBatch> batch_of_sequences(const at::Tensor& query, const at::Tensor& key);

// Makes each packed document a span. Returns null if documents overlap. With a host copy (host_copy.h), it is built only once.
std::shared_ptr<VarlenBatch> batch_of_documents(const at::Tensor& document_starts);

// Makes a span of each document that reaches into the last `chunk` tokens, which alone are queries. The starts are on the host.
std::shared_ptr<VarlenBatch> batch_of_chunk(const at::Tensor& document_starts, std::int64_t chunk, at::Device gpu);

// Makes each run of tokens that continue each other a span, whose keys are their whole path from the root.
std::shared_ptr<VarlenBatch> batch_of_tree(std::span<const std::int32_t> parents, at::Device gpu);

// Makes each segment a span, with the slots that the window leaves visible.
std::shared_ptr<VarlenBatch> batch_of_segments(std::span<const PagedSegment> segments, std::int64_t window, at::Device gpu);

}  // namespace rhea::ops
