#include "rhea/config/recipes/earlier_run.h"

#include "rhea/config/run_config.h"
#include "rhea/core/files.h"

#include <algorithm>

namespace rhea {
namespace {

// Returns the newest step-N, or `folder` if it has none. resolve_checkpoint() is in a higher layer.
std::filesystem::path newest_step_in(const std::filesystem::path& folder) {
  std::vector<std::string> names = names_in(folder);
  std::erase_if(names, [](const std::string& name) { return !name.starts_with("step-") || name.find('.') != std::string::npos; });
  const auto by_number = [](const std::string& name) { return std::pair(name.size(), name); };
  return names.empty() ? folder : folder / std::ranges::max(names, {}, by_number);
}

// `start` is a run, a checkpoint or a folder of checkpoints. Returns an empty path if it has no such file.
std::filesystem::path find_saved_file(const std::filesystem::path& start, const CheckpointConfig& checkpoint, const char* name) {
  if (start.empty()) {
    return {};
  }
  for (const auto& folder : {newest_step_in(start / checkpoint.folder), newest_step_in(start), start}) {
    if (std::filesystem::exists(folder / name)) {
      return folder / name;
    }
  }
  return {};
}

}  // namespace

std::optional<PositionSettings> settings_of_loaded_position(const FinetuneConfig& config,
                                                            const std::optional<FinetuneConfig>& saved) {
  if (saved) {
    return PositionSettings{.dataset = saved->dataset, .seq_len = saved->training.seq_len};
  }
  const CheckpointConfig& checkpoint = config.checkpoint;
  const std::filesystem::path file = find_saved_file(checkpoint.initial_load_path, checkpoint, "config.toml");
  if (file.empty() || checkpoint.initial_load_model_only || std::ranges::count(checkpoint.exclude_from_loading, "data") > 0) {
    return std::nullopt;
  }
  DatasetConfig dataset;
  TrainingConfig training;
  read_saved_config(dataset, file);
  read_saved_config(training, file);
  return PositionSettings{.dataset = dataset, .seq_len = training.seq_len};
}

std::string table_schema_of_loaded_weights(const FinetuneConfig& config, const std::optional<FinetuneConfig>& saved) {
  const std::string& start = saved ? config.job.dump_folder : config.checkpoint.initial_load_path;
  const std::filesystem::path file = find_saved_file(start, config.checkpoint, "table_schema.json");
  return file.empty() ? "" : read_file(file);
}

}  // namespace rhea
