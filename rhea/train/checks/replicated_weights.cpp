#include "rhea/train/checks/replicated_weights.h"

#include "rhea/core/error.h"
#include "rhea/core/hash.h"
#include "rhea/distributed/process_group.h"
#include "rhea/models/model.h"

#include <fmt/ranges.h>

#include <cmath>
#include <cstring>
#include <vector>

namespace rhea {
namespace {

// Noise of a relative size e moves the sum by about e times the norm.
struct ShardSummary {
  std::uint64_t place = 0;
  float sum = 0;
  float norm = 0;

  [[nodiscard]] bool contradicts(const ShardSummary& other) const {
    constexpr float kRounding = 1e-4F;
    return place == other.place && std::abs(sum - other.sum) > kRounding * norm;
  }
};

ShardSummary summarize_shard(const Parameter& parameter) {
  const at::Tensor values = parameter.kept().detach().to(at::kFloat);
  return {.place = parameter.is_sharded() ? xxh64(fmt::format("{} {}", parameter.shard_offset(), values.numel())) : 0,
          .sum = values.sum().item<float>(),
          .norm = values.norm().item<float>()};
}

}  // namespace

void require_equal_replicas(const Model& model, ProcessGroup& ranks, std::int64_t step) {
  if (ranks.size() == 1) {
    return;
  }
  std::vector<ShardSummary> own;
  for (const Parameter& parameter : model.parameters()) {
    own.push_back(model.is_checkpointed(parameter) ? summarize_shard(parameter) : ShardSummary());
  }
  const std::size_t bytes = own.size() * sizeof(ShardSummary);
  const std::vector<std::string> all = all_gather(ranks, std::string_view(reinterpret_cast<const char*>(own.data()), bytes));
  for (std::size_t rank = 0; rank < all.size(); ++rank) {
    std::vector<ShardSummary> other(own.size());
    std::memcpy(other.data(), all[rank].data(), std::min(bytes, all[rank].size()));
    for (std::size_t i = 0; i < own.size(); ++i) {
      if (own[i].contradicts(other[i])) {
        fail(
            "step {}: {} differs between ranks {} and {}, so this step was not saved. All ranks must change gradients and "
            "weights alike: all-reduce what depends on a rank's data or shard, and draw noise for shards with sharded_randn()",
            step, model.parameters()[i].name, ranks.rank(), rank);
      }
    }
  }
}

}  // namespace rhea
