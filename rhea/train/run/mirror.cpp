#include "rhea/train/run/mirror.h"

#include "rhea/checkpoint/step_folders.h"
#include "rhea/config/train_config.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/storage.h"
#include "rhea/distributed/world.h"
#include "rhea/pretrained/result_checksums.h"
#include "rhea/pretrained/result_step.h"
#include "rhea/train/build.h"
#include "rhea/train/run/first_rank.h"
#include "rhea/train/run/protect_inputs.h"

#include <ATen/ops/empty.h>

#include <fstream>
#include <map>
#include <sstream>
#include <thread>

namespace rhea {
namespace {

namespace fs = std::filesystem;

using FileSizes = std::map<fs::path, std::int64_t>;  // relative to the run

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

bool sees_first_ranks_folder(const fs::path& folder, const World& world) {
  const std::string own = fmt::format(".probe-{}", std::chrono::system_clock::now().time_since_epoch().count());
  if (world.rank() == 0) {
    write_file(folder / own, "");
  }
  const bool is_visible = file_appears(folder, all_gather(world.group(), own).front());
  world.wait_for_all();
  if (world.rank() == 0) {
    fs::remove(folder / own);
  }
  return is_visible;
}

// Returns -1 if it holds for no rank.
std::int64_t last_rank_where(bool holds, const World& world) {
  return all_reduce(world.group(), std::int64_t{holds ? world.rank() : -1}, ReduceOp::kMax);
}

// Of the ranks that share a disk, the last one to write its number into the mark does the copying.
bool writes_mirror(const fs::path& run, const World& world) {
  return world.rank() > 0 && fs::exists(run / kMirrorName) && read_file(run / kMirrorName) == std::to_string(world.rank());
}

FileSizes files_under(const fs::path& run, const fs::path& entry) {
  FileSizes files;
  if (fs::is_regular_file(run / entry)) {
    files[entry] = static_cast<std::int64_t>(fs::file_size(run / entry));
  } else if (fs::is_directory(run / entry)) {
    for (const std::string& name : names_in(run / entry)) {
      files.merge(files_under(run, entry / name));
    }
  }
  return files;
}

FileSizes files_of_first_rank(const fs::path& run, const fs::path& entry, const World& world) {
  std::istringstream listing(on_first_rank(world, [&] {
    std::ostringstream text;
    for (const auto& [name, size] : files_under(run, entry)) {
      text << name << size;
    }
    return text.str();
  }));
  FileSizes files;
  for (fs::path name; listing >> name;) {
    if (name.is_absolute() || std::ranges::count(name, fs::path("..")) > 0) {
      fail("{} is outside the run's folder, so it cannot be mirrored", name.string());
    }
    listing >> files[name];
  }
  return files;
}

void broadcast_file(const fs::path& path, std::int64_t size, bool writes, const World& world) {
  constexpr std::int64_t kPiece = 1 << 20;
  const fs::path unfinished = path.string() + ".tmp";
  std::fstream file;
  if (writes) {
    fs::create_directories(path.parent_path());
    file.open(unfinished, std::ios::binary | std::ios::out);
  } else if (world.rank() == 0) {
    file.open(path, std::ios::binary | std::ios::in);
  }
  for (std::int64_t left = size; left > 0 && file; left -= kPiece) {
    at::Tensor piece = at::empty({std::min(left, kPiece)}, at::kByte);
    if (world.rank() == 0) {
      file.read(static_cast<char*>(piece.mutable_data_ptr()), piece.numel());
    }
    world.group().broadcast(piece, /*root=*/0);
    if (writes) {
      file.write(static_cast<const char*>(piece.const_data_ptr()), piece.numel()).flush();
    }
  }
  if (!file) {
    fail("{}: cannot copy it from rank 0 to the other machines. Check the free space and the permissions", path.string());
  }
  if (writes) {
    rename_path(unfinished, path);
  }
}

// A resume reads one of the two newest, or the one that it is told to.
void mirror_checkpoints(const fs::path& run, const CheckpointConfig& config, const World& world) {
  const std::vector<std::int64_t> steps = steps_on_first_rank(world, list_steps, run / config.folder);
  for (const std::int64_t step : writes_mirror(run, world) ? list_steps(run / config.folder) : std::vector<std::int64_t>()) {
    fs::remove_all(run / config.folder / step_folder_name(step));
  }
  for (std::size_t i = 0; i < steps.size(); ++i) {
    if (i + 2 >= steps.size() || steps[i] == config.load_step) {
      update_mirrors(run, fs::path(config.folder) / step_folder_name(steps[i]), world);
    }
  }
}

// After rank 0 has lost its disk, a mirror is the last copy.
void protect_newer_mirrors(const fs::path& run, const CheckpointConfig& config, bool is_outside, const World& world) {
  const auto newest = [](const std::vector<std::int64_t>& steps) { return steps.empty() ? -1 : std::ranges::max(steps); };
  const std::int64_t of_first = newest(steps_on_first_rank(world, list_steps, run / config.folder));
  const bool is_ahead = is_outside && newest(list_complete_steps(run / config.folder)) > of_first;
  if (const std::int64_t rank = last_rank_where(is_ahead, world); rank >= 0) {
    fail_usage(
        "job.dump_folder = {}: rank {} has a later checkpoint than rank 0. Make that machine rank 0, or move its folder away",
        run.string(), rank);
  }
}

}  // namespace

void update_mirrors(const fs::path& run, const fs::path& entry, const World& world) {
  const bool writes = writes_mirror(run, world);
  if (last_rank_where(writes, world) < 0) {
    return;
  }
  const FileSizes files = files_of_first_rank(run, entry, world);
  if (writes && files_under(run, entry) != files) {
    fs::remove_all(run / entry);
  }
  for (const auto& [name, size] : files) {
    broadcast_file(run / name, size, writes, world);
  }
  world.wait_for_all();
}

bool mirror_run_folder(const TrainConfig& config, const World& world) {
  constexpr std::array kEntries = {"config.toml", "run_spec.json",  "metrics.jsonl", "table_schema.json", "tokenizer",
                                   "best",        "eval",           kResultName,     kAdapterName,        "adapter.gguf",
                                   kModelName,    kBaseAdapterName, kChecksumsName};
  const fs::path run = config.job.dump_folder;
  const bool is_outside = world.size() > 1 && !sees_first_ranks_folder(run, world);
  const std::int64_t outsider = last_rank_where(is_outside, world);
  if (outsider < 0) {
    return false;
  }
  if (data_parallel_degrees(config.parallelism, world.size()).replicate < world.size() ||
      config.checkpoint.folder.starts_with("..") || config.checkpoint.folder.starts_with('/')) {
    fail_usage(
        "job.dump_folder = {}: rank {} does not see the files of rank 0. Checkpoints need one folder on a file system that all "
        "ranks share, except with plain DDP",
        run.string(), outsider);
  }
  const bool has_run = fs::exists(run / config.checkpoint.folder) ||
                       std::ranges::any_of(kEntries, [&run](const char* name) { return fs::exists(run / name); });
  if (const std::int64_t rank = last_rank_where(is_outside && has_run && !fs::exists(run / kMirrorName), world); rank >= 0) {
    fail_usage("job.dump_folder = {}: rank {} has a run of its own there. Make that machine rank 0, or move its folder away",
               run.string(), rank);
  }
  protect_newer_mirrors(run, config.checkpoint, is_outside, world);
  log_info("the ranks do not share {}, so checkpoints and results are on the machine of rank 0", run.string());
  if (is_outside) {
    fs::create_directories(run);
    limit_readers_of_run(config, run);
    write_file_atomically(run / kMirrorName, std::to_string(world.rank()));
  }
  world.wait_for_all();
  mirror_checkpoints(run, config.checkpoint, world);
  for (const char* name : kEntries) {
    update_mirrors(run, name, world);
  }
  return last_rank_where(world.rank() == 0 && fs::exists(run / "config.toml"), world) == 0;
}

}  // namespace rhea
