#include "rhea/ft/replicas/handshake.h"

#include "rhea/core/error.h"
#include "rhea/core/hash.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/distributed/world.h"
#include "rhea/ft/config/fault_tolerant_config.h"
#include "rhea/ft/replicas/checksums.h"
#include "rhea/parallel/layout.h"
#include "rhea/tokenizers/tokenizer.h"
#include "rhea/train/progress.h"
#include "rhea/train/run/identity.h"
#include "rhea/train/training_state.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <string_view>

namespace rhea {
namespace {

constexpr std::string_view kInitialWeights = "initial weights";  // starts the last line

std::string initial_weights_key(const std::string& settings) {
  const std::size_t begin = std::min(settings.rfind(kInitialWeights), settings.size());
  return settings.substr(begin, settings.find(" = ", begin) - begin);
}

const ft::Member* find_majority_member(const std::vector<const ft::Member*>& leaders) {
  for (const ft::Member* candidate : leaders) {
    const auto agrees = [&](const ft::Member* other) { return settings_conflicts(candidate->settings, other->settings).empty(); };
    if (2 * std::ranges::count_if(leaders, agrees) > std::ssize(leaders)) {
      return candidate;
    }
  }
  return nullptr;
}

}  // namespace

// Initial weights are comparable only between replicas that started at the same step with the same sharding.
std::string settings_conflicts(const std::string& own, const std::string& other) {
  if (own == other) {
    return "";
  }
  if (other.empty()) {
    return "it is a program of torchft's";
  }
  if (initial_weights_key(own) == initial_weights_key(other)) {
    return differences(own, other);
  }
  return differences(own.substr(0, own.rfind(kInitialWeights)), other.substr(0, other.rfind(kInitialWeights)));
}

std::string describe_inputs(const std::filesystem::path& tokenizer, const TrainingState& state, const World& world,
                            const Layout& layout, bool compares_weights) {
  std::string text = "replica protocol = 6\n";  // of the rendezvous and the checksums
  if (world.rank() == 0 && std::filesystem::exists(tokenizer)) {
    text += fmt::format("tokenizer = hash {:016x}\n", load_tokenizer(tokenizer)->hash());
  }
  text += fmt::format("dataset = {}\n", state.loader.position().stream);
  if (world.rank() == 0) {
    RunIdentity identity;
    identity.set_data(state.loader, /*validation=*/nullptr);
    text += identity.describe();
  }
  world.group().barrier();  // reading them may take longer than a step may
  if (compares_weights) {
    const std::vector<std::string> shards = all_gather(world.group(), std::to_string(weight_checksum(state.model)));
    text += fmt::format("{} (step {}, world size {}, shard degree {}) = hash {:016x}\n", kInitialWeights, state.progress.step,
                        world.size(), layout.shards != nullptr ? layout.shards->size() : 1,
                        xxh64(fmt::to_string(fmt::join(shards, " "))));
  }
  return all_gather(world.group(), text).front();
}

void require_same_inputs(const std::string& own_settings, const std::vector<const ft::Member*>& leaders,
                         const std::vector<ft::Member>& members) {
  const ft::Member* reference = find_majority_member(leaders);
  for (const ft::Member* other : reference != nullptr ? std::vector{reference} : leaders) {
    if (const std::string found = settings_conflicts(own_settings, other->settings); !found.empty()) {
      fail_usage(
          "{} trains with different settings or inputs: {}. Give all replicas the same settings, dataset, tokenizer and "
          "starting weights (model.path or checkpoint.initial_load_path)",
          ft::name_of(other->replica_id), found);
    }
  }
  const std::string& expected = (reference != nullptr ? reference : leaders.front())->settings;
  for (const ft::Member& member : members) {
    if (const std::string found = settings_conflicts(expected, member.settings); !found.empty()) {
      fail("{} is rejected for its different settings or inputs: {}", ft::name_of(member.replica_id), found);
    }
  }
}

std::uint64_t job_hash(const std::string& handshake) {
  return xxh64(handshake.substr(0, handshake.rfind(kInitialWeights)));
}

void fail_as_late(std::int64_t last_step) {
  fail_usage(
      "the job has finished at step {} without this replica. Take the result from a replica that finished, or restart the "
      "lighthouse to train these steps again",
      last_step);
}

}  // namespace rhea
