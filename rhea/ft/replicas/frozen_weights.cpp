#include "rhea/ft/replicas/frozen_weights.h"

#include "rhea/core/hash.h"
#include "rhea/models/model.h"

#include <ATen/ops/stack.h>
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

namespace rhea {
namespace {

constexpr int kHashBits = 31;  // a checksum has two such hashes: of the base model, and of what the recipe keeps

std::int64_t hash_of_sums(const std::vector<at::Tensor>& sums) {
  Xxh64 hash;
  if (!sums.empty()) {
    const at::Tensor all = at::stack(sums).cpu();
    hash.update(all.const_data_ptr(), all.nbytes());
  }
  return static_cast<std::int64_t>(hash.digest() >> (64 - kHashBits));
}

// A replica whose recipe has written a tensor still outvotes one that has just joined.
std::int64_t age_of(std::int64_t checksum, const FrozenBallot& previous) {
  if (checksum == previous.checksum) {
    return previous.age;
  }
  return checksum >> kHashBits == previous.checksum >> kHashBits ? 1 : 0;
}

// Takes comparable ballots by replica.
std::set<std::size_t> outvoted_replicas(const std::map<std::size_t, FrozenBallot>& ballots) {
  std::map<std::int64_t, std::pair<int, std::int64_t>> support;  // votes and age, by checksum
  for (const auto& [replica, ballot] : ballots) {
    auto& [votes, age] = support[ballot.checksum];
    ++votes;
    age = std::max(age, ballot.age);
  }
  std::set<std::size_t> outvoted;
  for (const auto& [replica, ballot] : ballots) {
    for (const auto& [checksum, of_rival] : support) {
      if (checksum != ballot.checksum && of_rival >= support.at(ballot.checksum)) {
        outvoted.insert(replica);
      }
    }
  }
  return outvoted;
}

}  // namespace

at::Tensor wrapping_sum(const at::Tensor& values) {
  const at::Tensor bytes = values.detach().contiguous().view(-1).view(at::kByte);
  const at::ScalarType word = bytes.numel() % 4 == 0 && bytes.storage_offset() % 4 == 0 ? at::kInt : at::kByte;
  return bytes.view(word).sum(word).to(at::kInt);
}

FrozenBallot next_frozen_ballot(const Model& model, const FrozenBallot& previous, std::span<const at::Tensor> registered) {
  std::vector<at::Tensor> of_base;
  std::vector<at::Tensor> of_recipe;  // which may write them in any step
  std::string format = c10::DeviceTypeName(model.device().type());
  bool is_quantized = false;
  for (const Parameter& parameter : model.parameters()) {
    const at::Tensor& values = parameter.shard.defined() ? parameter.shard : parameter.tensor;
    if (!parameter.is_trained() && !values.is_meta() && values.numel() > 0 && values.storage().nbytes() > 0) {
      (model.is_checkpointed(parameter) ? of_recipe : of_base).push_back(wrapping_sum(values).to(model.device()));
      format += fmt::format(" {} {}", c10::toString(values.scalar_type()), values.numel());
      is_quantized = is_quantized || parameter.blocks.has_value();
    }
  }
  for (const at::Tensor& values : registered) {
    of_recipe.push_back(wrapping_sum(values).to(model.device()));
  }
  if (of_base.empty() && of_recipe.empty()) {
    return {};
  }
  if (is_quantized) {
    format += describe_platform();  // each replica may have rounded them itself
  }
  const std::int64_t checksum = (hash_of_sums(of_base) << kHashBits) | hash_of_sums(of_recipe);
  return {.checksum = checksum, .format = static_cast<std::int64_t>(xxh64(format) >> 1), .age = age_of(checksum, previous)};
}

std::optional<ChecksumMismatch> vote_on_frozen_weights(std::span<const FrozenBallot> ballots, std::size_t ranks_per_replica) {
  std::map<std::pair<std::size_t, std::int64_t>, std::map<std::size_t, FrozenBallot>> by_rank_and_format;
  std::set<std::size_t> voters;
  for (std::size_t i = 0; i < ballots.size(); ++i) {
    if (ballots[i].checksum != kNoChecksum) {
      by_rank_and_format[{i % ranks_per_replica, ballots[i].format}][i / ranks_per_replica] = ballots[i];
      voters.insert(i / ranks_per_replica);
    }
  }
  std::set<std::size_t> outvoted;
  for (const auto& [key, comparable] : by_rank_and_format) {
    outvoted.merge(outvoted_replicas(comparable));
  }
  if (outvoted.empty()) {
    return std::nullopt;
  }
  ChecksumMismatch mismatch{.subject = ChecksumMismatch::Subject::kFrozenWeights, .minority = {outvoted.begin(), outvoted.end()}};
  std::ranges::set_difference(voters, outvoted, std::back_inserter(mismatch.majority));
  return mismatch;
}

}  // namespace rhea
