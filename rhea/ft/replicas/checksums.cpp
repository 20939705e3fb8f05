#include "rhea/ft/replicas/checksums.h"

#include "rhea/core/hash.h"

#include <ATen/Version.h>
#include <fmt/format.h>
#include <torch/headeronly/version.h>

#include <algorithm>
#include <map>

namespace rhea {

std::int64_t batch_checksum(std::span<const Batch> batches) {
  Xxh64 hash;
  for (const Batch& batch : batches) {
    hash.update(batch.tokens.data(), std::span(batch.tokens).size_bytes());
    hash.update(batch.labels.data(), std::span(batch.labels).size_bytes());
    for (std::size_t i = 0; batch.is_weighted && i < batch.examples.size(); ++i) {
      hash.update(&batch.examples[i].weight, sizeof(double));
    }
  }
  return static_cast<std::int64_t>(hash.digest() >> 1);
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
