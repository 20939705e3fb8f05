#include "rhea/train/run/read_differently.h"

#include "rhea/checkpoint/index.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/config/train_config.h"
#include "rhea/data/files/find_sources.h"
#include "rhea/hub/hub.h"

#include <algorithm>

namespace rhea {

bool is_read_differently(const std::filesystem::path& checkpoint, const TrainConfig& config) {
  namespace fs = std::filesystem;
  const auto saved = find_saved_run(config.job, checkpoint);
  if (saved == nullptr || !saved->may_be_read_differently ||
      !affecting(changed_settings(saved->config.path, config), {Affects::kTraining}).empty()) {
    return false;
  }
  const DatasetConfig& dataset = config.dataset;
  std::vector<std::string> paths = dataset.path;
  std::erase_if(paths, is_hub_dataset);  // a run pins their commits
  std::vector<fs::path> files = local_files_of(paths);
  files.insert(files.end(), {dataset.chat_template, dataset.prompt_template, dataset.tools});
  const fs::file_time_type saved_at = fs::last_write_time(checkpoint / kIndexName);
  return std::ranges::none_of(files, [saved_at](const fs::path& file) {
    std::error_code is_no_file;
    return fs::last_write_time(file, is_no_file) > saved_at;
  });
}

}  // namespace rhea
