#include "rhea/ft/finetune/best_copies.h"

#include "rhea/checkpoint/step_folders.h"
#include "rhea/checkpoint/store.h"
#include "rhea/checkpoint/write_folder.h"
#include "rhea/core/files.h"
#include "rhea/core/storage.h"
#include "rhea/finetune/selection/selection_files.h"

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

}  // namespace

std::map<std::string, std::string> files_of_best_weights(const fs::path& run) {
  std::map<std::string, std::string> files;
  const std::vector<std::int64_t> steps = list_complete_steps(run / kBestName);
  if (!steps.empty()) {
    const fs::path best = run / kBestName / step_folder_name(std::ranges::max(steps));
    for (const auto& [name, record] : read_checkpoint_index(best).files) {
      files.emplace(best_copy_name(name), read_file(best / name, record.bytes));
    }
    files.emplace(best_copy_name(kIndexName), read_file(best / kIndexName));
  }
  return files;
}

void adopt_best_weights(const fs::path& state, const fs::path& run) {
  const fs::path best = run / kBestName;
  const fs::path index_copy = state / best_copy_name(kIndexName);
  std::int64_t step = -1;
  if (fs::exists(index_copy)) {
    const CheckpointIndex index = parse_index(read_file(index_copy), index_copy.string());
    step = index.step;
    write_folder(best / step_folder_name(step), [&](const fs::path& unfinished) {
      for (const auto& [name, record] : index.files) {
        copy_contents(state / best_copy_name(name), unfinished / name);
      }
      copy_contents(index_copy, unfinished / kIndexName);
    });
  }
  for (const std::int64_t other : list_steps(best)) {
    const fs::path path = best / step_folder_name(other);
    if (other != step && !fs::exists(keep_marker(path))) {
      fs::remove_all(path);
    }
  }
}

}  // namespace rhea
