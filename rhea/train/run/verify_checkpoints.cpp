#include "rhea/train/run/verify_checkpoints.h"

#include "rhea/checkpoint/step_folders.h"
#include "rhea/checkpoint/store.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/distributed/world.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <sstream>
#include <thread>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// Returns the steps as rank 0 sees them, newest first.
std::vector<std::int64_t> steps_on_first_rank(const fs::path& folder, const World& world) {
  const std::vector<std::int64_t> own = list_steps(folder);
  std::istringstream text(all_gather(world.group(), fmt::format("{}", fmt::join(own.rbegin(), own.rend(), " "))).front());
  return {std::istream_iterator<std::int64_t>(text), {}};
}

bool has_optimizer_state(const fs::path& checkpoint) {
  try {
    return !read_checkpoint_index(checkpoint).optimizer.empty();
  } catch (const Error&) {
    return false;  // another replica has deleted it
  }
}

// Waits a few seconds, and lists the folder to refresh the cache of a network file system.
bool file_appears(const fs::path& folder, const std::string& name) {
  for (int tries = 0; tries < 50; ++tries) {
    if (fs::exists(folder / name) || std::ranges::count(names_in(folder), name) > 0) {
      return true;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  return false;
}

}  // namespace

std::string find_corruption(const fs::path& checkpoint, const World& world, bool model_only) {
  std::string problem;
  try {
    CheckpointIndex index = read_checkpoint_index(checkpoint);
    if (model_only) {
      index.optimizer.clear();
    }
    check_files(checkpoint, index, world.rank(), world.size());
  } catch (const Error& error) {
    problem = error.what();
  }
  world.wait_for_all();  // a large model takes longer than the timeout of a collective
  return std::ranges::max(all_gather(world.group(), problem));
}

VerifiedSteps verify_checkpoints(const fs::path& folder, std::int64_t load_step, const World& world) {
  VerifiedSteps verified;
  bool can_resume = false;
  for (const std::int64_t step : steps_on_first_rank(folder, world)) {
    if (can_resume && step != load_step) {
      continue;
    }
    const fs::path checkpoint = folder / step_folder_name(step);
    if (const std::string problem = find_corruption(checkpoint, world, /*model_only=*/false); !problem.empty()) {
      log_warning("skipping the corrupt checkpoint {}: {}", checkpoint.string(), problem);
      verified.problems.push_back(fmt::format("{} is broken ({})", step_folder_name(step), problem));
      continue;
    }
    verified.intact.push_back(step);
    can_resume |= all_reduce(world.group(), std::int64_t{has_optimizer_state(checkpoint) ? 1 : 0}, ReduceOp::kMin) != 0;
  }
  return verified;
}

void require_shared_folder(const fs::path& folder, const World& world) {
  if (world.size() == 1) {
    return;
  }
  const std::string own = fmt::format(".probe-{}", std::chrono::system_clock::now().time_since_epoch().count());
  if (world.rank() == 0) {
    write_file(folder / own, "");
  }
  const bool is_visible = file_appears(folder, all_gather(world.group(), own).front());
  world.wait_for_all();
  const std::int64_t outsider = all_reduce(world.group(), std::int64_t{is_visible ? -1 : world.rank()}, ReduceOp::kMax);
  if (world.rank() == 0) {
    fs::remove(folder / own);
  }
  if (outsider >= 0) {
    fail_usage(
        "job.dump_folder = {}: rank {} does not see the files of rank 0. Checkpoints need one folder on a file system that all "
        "ranks share",
        folder.string(), outsider);
  }
}

}  // namespace rhea
