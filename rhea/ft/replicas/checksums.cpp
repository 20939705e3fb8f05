#include "rhea/ft/replicas/checksums.h"

#include "rhea/core/hash.h"
#include "rhea/models/model.h"

#include <ATen/Version.h>
#include <ATen/ops/stack.h>
#include <fmt/format.h>
#include <torch/headeronly/version.h>

#include <algorithm>
#include <map>

namespace rhea {
namespace {

std::int64_t non_negative_digest(const Xxh64& hash) {
  return static_cast<std::int64_t>(hash.digest() >> 1);
}

}  // namespace

std::int64_t weight_checksum(const Model& model) {
  // A wrapping integer sum runs on the tensor's device at memory speed; a wider accumulator would copy the tensor first.
  std::vector<at::Tensor> sums;
  for (const Parameter& parameter : model.parameters()) {
    if (parameter.is_trained()) {
      const at::Tensor values = parameter.kept().detach();
      const at::ScalarType bits = values.element_size() == 2 ? at::kShort : at::kInt;
      sums.push_back(values.view(bits).sum(bits).to(at::kInt));
    }
  }
  const at::Tensor all = at::stack(sums).cpu();
  Xxh64 hash;
  hash.update(all.const_data_ptr(), all.nbytes());
  return non_negative_digest(hash);
}

std::int64_t batch_checksum(std::span<const Batch> batches) {
  Xxh64 hash;
  for (const Batch& batch : batches) {
    hash.update(batch.tokens.data(), std::span(batch.tokens).size_bytes());
    hash.update(batch.labels.data(), std::span(batch.labels).size_bytes());
    for (std::size_t i = 0; batch.is_weighted && i < batch.examples.size(); ++i) {
      hash.update(&batch.examples[i].weight, sizeof(double));
    }
  }
  return non_negative_digest(hash);
}

std::optional<ChecksumMismatch> vote_on_checksums(ChecksumMismatch::Subject subject, std::span<const std::int64_t> checksums,
                                                  std::size_t ranks_per_replica) {
  std::map<std::vector<std::int64_t>, std::vector<std::size_t>> replicas_by_checksum;
  std::size_t voters = 0;
  for (std::size_t replica = 0; replica < checksums.size() / ranks_per_replica; ++replica) {
    const auto own = checksums.subspan(replica * ranks_per_replica, ranks_per_replica);
    if (own.front() != kNoChecksum) {
      replicas_by_checksum[{own.begin(), own.end()}].push_back(replica);
      ++voters;
    }
  }
  if (replicas_by_checksum.size() <= 1) {
    return std::nullopt;
  }
  ChecksumMismatch mismatch{.subject = subject};
  for (const auto& [checksum, replicas] : replicas_by_checksum) {
    std::vector<std::size_t>& side = 2 * replicas.size() > voters ? mismatch.majority : mismatch.minority;
    side.insert(side.end(), replicas.begin(), replicas.end());
  }
  std::ranges::sort(mismatch.minority);
  return mismatch;
}

std::string describe_platform() {
  return fmt::format("CPU capability {}, libtorch {}, compiler {}", at::get_cpu_capability(), TORCH_VERSION, __VERSION__);
}

}  // namespace rhea
