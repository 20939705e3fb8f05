#include "rhea/finetune/dpo/pair_batch.h"

#include "rhea/core/error.h"
#include "rhea/core/hash.h"
#include "rhea/data/loader/batch.h"
#include "rhea/ops/device/host_copy.h"

#include <ATen/ops/stack.h>

namespace rhea {

std::vector<PackedSequence> find_sequences(const Microbatch& batch) {
  if (batch.labels.numel() == 0) {
    return {};
  }
  if (!batch.inputs.document_starts.defined()) {
    fail("preference pairs need a loader that packs whole documents");
  }
  const at::Tensor host_tokens = ops::on_host(batch.inputs.tokens).contiguous();
  const at::Tensor host_labels = ops::on_host(batch.labels).contiguous();
  const at::Tensor host_starts = ops::on_host(batch.inputs.document_starts).contiguous();
  const std::int64_t size = host_labels.numel(), columns = host_labels.size(1);
  const std::span tokens(host_tokens.const_data_ptr<std::int64_t>(), size),
      labels(host_labels.const_data_ptr<std::int64_t>(), size);
  const std::span starts(host_starts.const_data_ptr<std::int32_t>(), size);

  std::vector<PackedSequence> sequences;
  for (std::int64_t i = 0; i < size; ++i) {
    if (labels[i] == kIgnoredLabel) {
      continue;
    }
    const std::int64_t begin = i - i % columns + starts[i];
    if (sequences.empty() || sequences.back().begin != begin) {
      sequences.push_back({.begin = begin});
    }
    sequences.back().length = i + 1 - begin;
    ++sequences.back().targets;
  }
  if (sequences.size() % 2 != 0) {
    fail("a microbatch has {} sequences, so they are not preference pairs", sequences.size());
  }
  for (PackedSequence& sequence : sequences) {
    Xxh64 hash;
    for (const auto& ids : {tokens, labels}) {
      const auto own = ids.subspan(sequence.begin, sequence.length);
      hash.update(own.data(), own.size_bytes());
    }
    sequence.key = hash.digest();
  }
  return sequences;
}

at::Tensor sum_by_sequence(const at::Tensor& values, std::span<const PackedSequence> sequences) {
  const at::Tensor flat = values.flatten().to(at::kDouble);
  std::vector<at::Tensor> sums;
  sums.reserve(sequences.size());
  for (const PackedSequence& sequence : sequences) {
    sums.push_back(flat.narrow(0, sequence.begin, sequence.length).sum());
  }
  return at::stack(sums);
}

}  // namespace rhea
