#include "rhea/train/run/verify_checkpoints.h"

#include "rhea/checkpoint/reader.h"
#include "rhea/checkpoint/step_folders.h"
#include "rhea/core/error.h"
#include "rhea/core/process/outcome.h"
#include "rhea/distributed/world.h"
#include "rhea/train/run/first_rank.h"

#include <algorithm>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// Only rank 0 learns of a problem; the others then get no index.
VerifiedCheckpoint broadcast_index(const fs::path& checkpoint, const World& world) {
  VerifiedCheckpoint found;
  const std::string text = on_first_rank(world, [&] {
    try {
      found.index = std::make_shared<const CheckpointIndex>(read_complete_index(checkpoint));
      return to_text(*found.index);  // compact, even if the file is of version 1
    } catch (const InputError& error) {
      found.problem = error.what();
      return std::string();
    }
  });
  if (world.rank() > 0 && !text.empty()) {
    found.index = std::make_shared<const CheckpointIndex>(parse_index(text, (checkpoint / kIndexName).string()));
  }
  return found;
}

std::string find_wrong_checksum(const fs::path& checkpoint, CheckpointIndex index, const World& world, bool model_only) {
  if (model_only) {
    index.optimizer.clear();
  }
  try {
    check_files(checkpoint, index, world.rank(), world.size());
    return "";
  } catch (const InputError& error) {
    return error.what();
  }
}

}  // namespace

VerifiedCheckpoint verify_checkpoint(const fs::path& checkpoint, const World& world, bool model_only) {
  VerifiedCheckpoint verified = broadcast_index(checkpoint, world);
  if (verified.index != nullptr) {
    verified.problem = find_wrong_checksum(checkpoint, *verified.index, world, model_only);
  }
  world.wait_for_all();  // a large model takes longer than the timeout of a collective
  verified.problem = std::ranges::max(all_gather(world.group(), verified.problem));
  return verified;
}

VerifiedSteps verify_checkpoints(const fs::path& folder, std::int64_t load_step, const World& world) {
  VerifiedSteps verified;
  bool can_resume = false;
  std::vector<std::int64_t> steps = steps_on_first_rank(world, list_steps, folder);
  std::ranges::reverse(steps);
  for (const std::int64_t step : steps) {
    if (can_resume && step != load_step) {
      continue;
    }
    const fs::path checkpoint = folder / step_folder_name(step);
    const auto [problem, index] = verify_checkpoint(checkpoint, world, /*model_only=*/false);
    if (!problem.empty()) {
      warn_about("storage", "skipping the corrupt checkpoint {}: {}", checkpoint.string(), problem);
      verified.problems.push_back(fmt::format("{} is broken ({})", step_folder_name(step), problem));
      continue;
    }
    verified.intact.push_back(step);
    verified.indexes[checkpoint] = index;
    can_resume |= !index->optimizer.empty();
  }
  return verified;
}

}  // namespace rhea
