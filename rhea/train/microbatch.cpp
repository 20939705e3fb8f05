#include "rhea/train/microbatch.h"

#include "rhea/core/error.h"
#include "rhea/core/hash.h"
#include "rhea/core/work_meter.h"
#include "rhea/data/loader/batch.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/train/objectives/label_weights.h"

#include <ATen/ops/empty.h>
#include <ATen/ops/from_blob.h>

#include <algorithm>

namespace rhea {
namespace {

// The first columns of the batch, up to the last one with a target. What follows is padding, or text that no target sees: with
// few chats, most of a row. Rounded up, so that steps have few different sizes and can use each other's memory again.
std::int64_t num_columns(const Batch& batch) {
  constexpr std::int64_t kMultiple = 64;
  std::int64_t used = 0;
  for (std::int64_t row = 0; row < batch.rows; ++row) {
    const auto begin = batch.labels.begin() + row * batch.seq_len;
    std::int64_t end = batch.seq_len;
    while (end > used && begin[end - 1] == kIgnoredLabel) {
      --end;
    }
    used = end;
  }
  return std::min(batch.seq_len, std::max<std::int64_t>(1, (used + kMultiple - 1) / kMultiple) * kMultiple);
}

template <class T>
at::Tensor to_tensor(const std::vector<T>& values, const Batch& batch, std::int64_t columns, at::ScalarType dtype,
                     at::Device device) {
  // from_blob takes a mutable pointer although nothing writes through it here; the copy owns its memory.
  auto* data = const_cast<T*>(values.data());  // NOLINT(cppcoreguidelines-pro-type-const-cast)
  const at::Tensor used = at::from_blob(data, {batch.rows, batch.seq_len}, at::TensorOptions(dtype)).narrow(1, 0, columns);
  return device.is_cpu() ? used.clone() : ops::to_device(used, device);
}

std::vector<std::uint64_t> hash_rows(const Batch& batch) {
  const std::size_t row_bytes = static_cast<std::size_t>(batch.seq_len) * sizeof(batch.tokens.front());
  std::vector<std::uint64_t> hashes;
  for (std::int64_t row = 0; row < batch.rows; ++row) {
    hashes.push_back(xxh64({reinterpret_cast<const char*>(batch.tokens.data() + row * batch.seq_len), row_bytes}));
  }
  return hashes;
}

double weight_of_labels(const Batch& batch) {
  double sum = 0;
  for (std::size_t i = 0; i < batch.labels.size(); ++i) {
    sum += batch.labels[i] == kIgnoredLabel ? 0 : batch.examples[batch.example_of[i]].weight;
  }
  return sum;
}

}  // namespace

Microbatch to_microbatch(const Batch& batch, at::Device device) {
  const WorkScope scope(Work::kData);
  const std::int64_t columns = num_columns(batch);
  Microbatch microbatch;
  microbatch.inputs.tokens = to_tensor(batch.tokens, batch, columns, at::kLong, device);
  if (!batch.document_starts.empty()) {
    microbatch.inputs.document_starts = to_tensor(batch.document_starts, batch, columns, at::kInt, device);
  }
  microbatch.inputs.share_prefixes = batch.share_prefixes;
  microbatch.labels = to_tensor(batch.labels, batch, columns, at::kLong, device);
  microbatch.valid_labels = batch.valid_labels;
  microbatch.left_out = batch.rows * (batch.seq_len - columns);
  microbatch.row_hashes = hash_rows(batch);
  if (!batch.example_of.empty()) {
    microbatch.examples = batch.examples;
    microbatch.example_of = to_tensor(batch.example_of, batch, columns, at::kInt, at::kCPU);
  }
  if (batch.is_weighted) {
    microbatch.weights = std::make_shared<LabelWeights>(
        LabelWeights{.values = per_label(microbatch, &ExampleRecord::weight), .sum = weight_of_labels(batch)});
  }
  return microbatch;
}

at::Tensor per_label(const Microbatch& microbatch, const std::function<double(const ExampleRecord&)>& value) {
  if (!microbatch.example_of.defined()) {
    fail("per_label: this microbatch does not come from a data loader, so it has no examples");
  }
  std::vector<float> of_example;
  of_example.reserve(microbatch.examples.size());
  for (const ExampleRecord& example : microbatch.examples) {
    of_example.push_back(static_cast<float>(value(example)));
  }
  const at::Tensor indices = microbatch.example_of.contiguous();
  at::Tensor values = at::empty(indices.sizes(), at::kFloat);
  std::ranges::transform(std::span(indices.const_data_ptr<std::int32_t>(), indices.numel()), values.mutable_data_ptr<float>(),
                         [&](std::int32_t index) { return index < 0 ? 0.0F : of_example.at(index); });
  return microbatch.labels.is_cpu() ? values : ops::to_device(values, microbatch.labels.device());
}

std::vector<Microbatch> to_microbatches(std::span<const Batch> batches, at::Device device) {
  std::vector<Microbatch> microbatches;
  microbatches.reserve(batches.size());
  for (const Batch& batch : batches) {
    microbatches.push_back(to_microbatch(batch, device));
  }
  return microbatches;
}

}  // namespace rhea
