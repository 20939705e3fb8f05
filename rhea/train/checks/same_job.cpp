#include "rhea/train/checks/same_job.h"

#include "rhea/config/changed_settings.h"
#include "rhea/config/run_config.h"
#include "rhea/config/train_config.h"
#include "rhea/core/error.h"
#include "rhea/distributed/world.h"
#include "rhea/train/run/first_rank.h"

#include <algorithm>
#include <array>

namespace rhea {

void require_same_on_all_ranks(const World& world, const std::string& lines) {
  if (world.size() == 1) {
    return;
  }
  const std::string first = on_first_rank(world, [&lines] { return lines; });
  const std::vector<std::string> found = all_gather(world.group(), lines.empty() ? "" : differences(first, lines, "on rank 0"));
  for (std::size_t rank = 0; rank < found.size(); ++rank) {
    if (!found[rank].empty()) {
      fail_usage("rank {} has different settings or inputs: {}. Give all machines the same command, base model and data", rank,
                 found[rank]);
    }
  }
}

void require_same_settings(const TrainConfig& config, const World& world) {
  constexpr std::array kSections = {"training", "parallelism", "activation_checkpoint", "checkpoint", "validation"};
  std::string lines;
  const KeyTable keys = keys_of(config);
  for (const Key& key : keys.keys()) {
    const bool matters = key.affects != Affects::kNothing || std::ranges::count(kSections, key.section) > 0;
    if (matters && (key.saved == Saved::kAsIs || key.saved == Saved::kNever)) {
      lines += fmt::format("{} = {}\n", key.full_name(), to_toml(key.field));
    }
  }
  require_same_on_all_ranks(world, lines + describe_own_settings(config));
}

void require_same_checkpoints(const TrainConfig& config, const World& world) {
  const CheckpointConfig& checkpoint = config.checkpoint;
  require_same_on_all_ranks(world, fmt::format("checkpoint.enable = {}\ncheckpoint.folder = {}\ncheckpoint.load_step = {}\n",
                                               checkpoint.enable, checkpoint.folder, checkpoint.load_step));
}

}  // namespace rhea
