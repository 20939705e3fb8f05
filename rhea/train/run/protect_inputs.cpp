#include "rhea/train/run/protect_inputs.h"

#include "rhea/config/spec/dataset_spec.h"
#include "rhea/config/train_config.h"
#include "rhea/core/error.h"
#include "rhea/core/storage.h"
#include "rhea/data/cache/cache_folder.h"
#include "rhea/data/pictures/picture_store.h"
#include "rhea/pretrained/result_step.h"

#include <array>

namespace rhea {
namespace {

namespace fs = std::filesystem;

constexpr std::array kFinetuneResults = {
    "adapter",       "adapter.gguf", "model", kResultName, "eval/results.json", "eval/examples.jsonl", "eval/history.jsonl",
    kBaseAdapterName};

void require_free_result_paths(const fs::path& folder) {
  if (fs::exists(folder / "config.json") || fs::exists(folder / "adapter_config.json")) {
    fail_usage("job.dump_folder = {} is the folder of a model. Choose another job.dump_folder", folder.string());
  }
  if (fs::exists(folder / "metrics.jsonl") || fs::exists(folder / "run.lock")) {
    return;  // an earlier run wrote them
  }
  for (const char* name : kFinetuneResults) {
    if (fs::exists(folder / name)) {
      fail_usage("{} already exists, and a fine-tune would overwrite it. Choose another job.dump_folder",
                 (folder / name).string());
    }
  }
}

}  // namespace

bool lies_within(const fs::path& path, const fs::path& outer) {
  std::error_code ignored;
  if (!path_exists(path)) {
    return false;
  }
  for (fs::path ancestor : {fs::canonical(path, ignored), fs::absolute(path).lexically_normal()}) {
    for (; ancestor.has_relative_path(); ancestor = ancestor.parent_path()) {
      if (is_same_file(ancestor, outer)) {
        return true;
      }
    }
  }
  return false;
}

void require_input_survives(const TrainConfig& config, std::string_view key, const std::string& input) {
  std::vector<std::string> outputs = {"metrics.jsonl"};
  if (!config.result_name().empty()) {
    outputs.insert(outputs.end(), kFinetuneResults.begin(), kFinetuneResults.end());
    outputs.insert(outputs.end(), {config.checkpoint.folder, "best"});
  }
  for (const std::string& name : outputs) {
    const fs::path output = fs::path(config.job.dump_folder) / name;
    if (lies_within(input, output)) {
      fail_usage("{} = {} is an input, but the run would overwrite {}. Choose another job.dump_folder", key, input,
                 output.string());
    }
  }
}

void limit_readers_of_run(const TrainConfig& config, const fs::path& folder) {
  std::vector<std::string> paths = config.dataset.path;
  std::ranges::copy(config.validation.path, std::back_inserter(paths));
  std::vector<fs::path> inputs = local_files_of(paths);
  const fs::path base = config.base_model();
  if (path_exists(base) && (path_exists(base / "config.toml") || path_exists(base / "../config.toml"))) {
    inputs.push_back(base);  // the run scores examples of the earlier round too
  }
  if (reads_pictures(config.dataset) && path_exists(picture_cache_folder())) {
    inputs.push_back(picture_cache_folder());  // pictures count as the user's alone
  }
  limit_readers(folder, inputs);
}

void protect_inputs(const TrainConfig& config) {
  for (const std::string& path : config.dataset.path) {
    require_input_survives(config, "dataset.path", path);
  }
  for (const std::string& path : config.validation.path) {
    require_input_survives(config, "validation.path", path);
  }
  require_input_survives(config, "dataset.chat_template", config.dataset.chat_template);
  const std::string base = config.base_model();
  if (base.empty()) {
    return;
  }
  if (is_same_file(base, config.job.dump_folder)) {
    fail_usage(
        "model.path and job.dump_folder are the same folder, so the run would overwrite its base model. Choose another "
        "job.dump_folder");
  }
  require_input_survives(config, "model.path", base);
  require_free_result_paths(config.job.dump_folder);
}

}  // namespace rhea
