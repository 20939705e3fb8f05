#include "rhea/ft/finetune/best_copies.h"

#include "rhea/checkpoint/reader.h"
#include "rhea/checkpoint/step_folders.h"
#include "rhea/checkpoint/store.h"
#include "rhea/checkpoint/write_folder.h"
#include "rhea/core/error.h"
#include "rhea/core/failure.h"
#include "rhea/core/files.h"
#include "rhea/core/storage.h"
#include "rhea/distributed/world.h"
#include "rhea/finetune/selection/selection_files.h"
#include "rhea/train/run/first_rank.h"

#include <fmt/format.h>

#include <algorithm>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// A state has no subfolders, so the best weights travel as "best.NAME.copy". With that suffix, check_files() verifies them.
constexpr std::string_view kBestPrefix = "best.";
constexpr std::string_view kCopySuffix = ".copy";

std::string best_copy_name(std::string_view name) {
  return fmt::format("{}{}{}", kBestPrefix, name, kCopySuffix);
}

// A shard is named like "model-rank3-00001-of-00001.safetensors". The run may have had more ranks when it was written.
int carrier_of(const std::string& name, int ranks) {
  constexpr std::string_view kRank = "-rank";
  const std::size_t at = name.find(kRank);
  return at == std::string::npos ? 0 : std::stoi(name.substr(at + kRank.size())) % ranks;
}

// If one rank fails, all throw.
void on_every_rank(const World& world, const std::function<void()>& work) {
  const std::string own = failure_of(work).value_or("");
  world.wait_for_all();
  if (const std::string problem = std::ranges::max(all_gather(world.group(), own)); !problem.empty()) {
    fail("{}", problem);
  }
}

void copy_best_files(const fs::path& state, const fs::path& folder) {
  for (const std::string& name : names_in(state)) {
    if (name.starts_with(kBestPrefix) && name.ends_with(kCopySuffix)) {
      const std::size_t length = name.size() - kBestPrefix.size() - kCopySuffix.size();
      retry_storage([&] { copy_contents(state / name, folder / name.substr(kBestPrefix.size(), length)); });
    }
  }
}

// Also those that a restart has set aside or a kill has left unfinished, so that all replicas choose among the same weights.
void remove_other_weights(const fs::path& best, const fs::path& kept) {
  for (const std::string& name : names_in(best)) {
    const fs::path path = best / name;
    const bool is_marker = path == keep_marker(fs::path(path).replace_extension());
    if (path != kept && !is_marker && !fs::exists(keep_marker(path))) {
      fs::remove_all(path);
    }
  }
}

}  // namespace

std::map<std::string, std::string> files_of_best_weights(const fs::path& run, const World& world) {
  std::map<std::string, std::string> files;
  const std::vector<std::int64_t> steps = list_complete_steps(run / kBestName);
  if (steps.empty()) {
    return files;
  }
  const fs::path best = run / kBestName / step_folder_name(std::ranges::max(steps));
  for (const auto& [name, record] : read_complete_index(best).files) {
    if (carrier_of(name, world.size()) == world.rank()) {
      files.emplace(best_copy_name(name), read_file(best / name, record.bytes));
    }
  }
  if (world.rank() == 0) {
    files.emplace(best_copy_name(kIndexName), read_file(best / kIndexName));
  }
  return files;
}

void adopt_best_weights(const fs::path& state, const fs::path& run, const World& world) {
  const fs::path index_copy = state / best_copy_name(kIndexName);
  fs::path target;  // on rank 0, if the state has best weights
  fs::path unfinished;
  on_every_rank(world, [&] {
    if (fs::exists(index_copy)) {
      target = run / kBestName / step_folder_name(parse_index(read_file(index_copy), index_copy.string()).step);
      retry_storage([&] { unfinished = begin_folder(target); });
    }
  });
  unfinished = on_first_rank(world, [&unfinished] { return unfinished.string(); });
  on_every_rank(world, [&] { copy_best_files(state, unfinished); });
  on_every_rank(world, [&] {
    if (!target.empty()) {
      finish_folder(unfinished, target);
    }
    if (world.rank() == 0) {
      remove_other_weights(run / kBestName, target);
    }
  });
}

}  // namespace rhea
