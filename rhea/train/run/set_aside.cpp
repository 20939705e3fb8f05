// Moves the files that a run would overwrite out of its way.
#include "rhea/checkpoint/reader.h"
#include "rhea/checkpoint/step_folders.h"
#include "rhea/config/run_config.h"
#include "rhea/config/spec/recipe_files.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/config/train_config.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/storage.h"
#include "rhea/pretrained/added_parameters.h"
#include "rhea/pretrained/provenance.h"
#include "rhea/pretrained/result_checksums.h"
#include "rhea/pretrained/result_step.h"
#include "rhea/pretrained/run_checkpoint.h"
#include "rhea/train/pretraining/best_module.h"
#include "rhea/train/run/protect_inputs.h"
#include "rhea/train/run_folder.h"

namespace rhea {

namespace fs = std::filesystem;

namespace {

void set_aside_best(const fs::path& run, std::int64_t step, const fs::path& aside) {
  for (const std::int64_t best : list_steps(run / kBestFolderName)) {
    if (best > step) {
      make_folder(aside / kBestFolderName);
      rename_path(run / kBestFolderName / step_folder_name(best), aside / kBestFolderName / step_folder_name(best));
    }
  }
}

// Renames NAME.EXTENSION, if it exists, to NAME-until-step-N.EXTENSION.
void retire_recipe_copy(const fs::path& copy, std::int64_t step) {
  if (!fs::exists(copy)) {
    return;
  }
  fs::path earlier =
      copy.parent_path() / fmt::format("{}-until-step-{}{}", copy.stem().string(), step, copy.extension().string());
  while (fs::exists(earlier)) {
    earlier += ".earlier";
  }
  rename_path(copy, earlier);
}

bool keeps_recipe_files(const fs::path& run, const RecipeFiles& files) {
  try {
    return hash_recipe_files(read_recipe_files(run)) == hash_recipe_files(files);
  } catch (const InputError&) {
    return false;  // a corrupt copy is replaced
  }
}

void keep_recipe_headers(const fs::path& run, std::int64_t step) {
  const RecipeFiles files = own_recipe_files();
  if (keeps_recipe_files(run, files)) {
    return;
  }
  retire_recipe_copy(run / kRecipeFilesName, step);
  if (files.size() > 1) {
    write_file_atomically(run / kRecipeFilesName, recipe_files_text(files));
  }
}

}  // namespace

fs::path RunFolder::unused_name(const fs::path& folder, std::string_view name) {
  for (int number = 1;; ++number) {
    fs::path path = folder / fmt::format("{}-{}", name, number);
    if (!fs::exists(path)) {
      return path;
    }
  }
}

// Else a later start would take them for the newest.
void RunFolder::set_aside_steps(std::int64_t step) const {
  std::vector<std::int64_t> later = list_steps(checkpoints_);
  std::erase_if(later, [&](std::int64_t other) {
    return other <= step || other > newest_ || !why_incomplete(checkpoints_ / step_folder_name(other)).empty();
  });
  if (later.empty()) {
    return;
  }
  const fs::path aside = unused_name(checkpoints_, "left");
  make_folder(aside);
  if (fs::exists(folder_ / "metrics.jsonl")) {
    copy_contents(folder_ / "metrics.jsonl", aside / "metrics.jsonl");
  }
  // An indexed run's best weights carry their own score, and would compete with the steps that replace them.
  if (config_.is_indexed() && config_.checkpoint.load_step == step) {
    for (const fs::path& run : folders_of_job(config_)) {  // only one replica finds later checkpoints
      set_aside_best(run, step, run == config_.job.dump_folder ? aside : aside / run.filename());
    }
  }
  for (const std::int64_t other : later) {
    rename_path(checkpoints_ / step_folder_name(other), aside / step_folder_name(other));
    if (fs::exists(keep_marker(checkpoints_ / step_folder_name(other)))) {
      log_warning("keep {} if it is the base model of a fine-tune, whose adapter_config.json then has to name this new path",
                  (aside / step_folder_name(other)).string());
    }
  }
  sync_folder(checkpoints_);
  log_info("the run continues from step {}: what it had written after that is now in {}, and can be deleted", step,
           aside.string());
}

// The same run may begin again after it died before its first checkpoint; its lines of a few steps are worth nothing. Its best
// weights are not those of the new start, whose data may differ.
void RunFolder::set_aside_run() const {
  const fs::path config = folder_ / "config.toml";
  const bool has_weights = fs::exists(folder_ / kResultName) || !list_steps(folder_ / "best").empty();
  const bool has_earlier_files =
      fs::exists(config) ? read_file(config) != run_config_text(config_) || has_weights : fs::exists(folder_ / "tokenizer");
  if (!has_earlier_files) {
    return;
  }
  const fs::path aside = unused_name(folder_, "earlier");
  make_folder(aside);
  for (const std::string& name :
       {std::string("config.toml"), std::string(kRunSpecName), std::string("metrics.jsonl"), std::string("tokenizer"),
        std::string("adapter"), std::string("adapter.gguf"), std::string("model"), std::string(kResultName),
        std::string(kChecksumsName), std::string(kProvenanceName), std::string("eval"), std::string("best"),
        std::string("completions"), std::string(kRecipeSourceName), std::string(kRecipeFilesName),
        std::string(kAddedParametersName), config_.metrics.save_tb_folder, config_.profiling.save_traces_folder}) {
    if (name.empty() || !fs::exists(folder_ / name)) {
      continue;
    }
    if ((name == "eval" && !fs::exists(folder_ / name / "history.jsonl")) ||
        (name == "best" && list_steps(folder_ / name).empty())) {
      continue;  // the user's own
    }
    if (!fs::exists(aside / "config.toml") && name != "config.toml" && name != "tokenizer") {
      continue;  // without a config.toml, no run wrote it
    }
    // The recipe may be the file that this run was compiled from.
    const bool may_be_an_input = name == kRecipeSourceName || lies_within(config_.tokenizer.path, folder_ / name) ||
                                 lies_within(config_.dataset.chat_template, folder_ / name);
    if (may_be_an_input) {
      copy_contents(folder_ / name, aside / name);
    } else {
      rename_path(folder_ / name, aside / name);
    }
  }
  log_info("{} held files that this run would overwrite: they are now in {}", folder_.string(), aside.string());
}

void RunFolder::keep_recipe_source(std::int64_t step) const {
  const std::string& source = config_.job.invocation.source;
  const fs::path copy = folder_ / kRecipeSourceName;
  if (source.empty()) {
    return;
  }
  keep_recipe_headers(folder_, step);
  if (!fs::exists(copy) || read_file(copy) != source) {
    retire_recipe_copy(copy, step);
    write_file_atomically(copy, source);
  }
}

}  // namespace rhea
