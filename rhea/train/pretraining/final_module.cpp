#include "rhea/train/pretraining/final_module.h"

#include "rhea/checkpoint/index.h"
#include "rhea/checkpoint/step_folders.h"
#include "rhea/config/run_config.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/config/train_config.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/storage.h"
#include "rhea/pretrained/provenance.h"
#include "rhea/pretrained/run_checkpoint.h"
#include "rhea/train/pretraining/best_module.h"
#include "rhea/train/run/identity.h"

namespace rhea {
namespace {

namespace fs = std::filesystem;

// A job of replicas has no config of its own.
fs::path folder_with_config(const fs::path& run) {
  if (path_exists(run / kConfigName)) {
    return run;
  }
  for (const std::string& name : names_in(run)) {
    if (name.starts_with("replica-") && path_exists(run / name / kConfigName)) {
      return run / name;
    }
  }
  return run;
}

fs::path final_checkpoint(const fs::path& path) {
  if (path_exists(path / kIndexName)) {
    return path;
  }
  const fs::path run = folder_with_config(path);
  CheckpointConfig checkpoint;
  if (path_exists(run / kConfigName)) {
    read_saved_config(checkpoint, read_run_spec(run / kConfigName));
  }
  constexpr std::string_view kShared = "../";
  if (!checkpoint.folder.starts_with(kShared)) {
    return best_module_or_newest(run, resolve_checkpoint(run, checkpoint.folder));
  }
  const fs::path job = run == path ? fs::proximate(run / "..") : path;
  return best_module_or_newest(job, resolve_checkpoint(job, checkpoint.folder.substr(kShared.size())));
}

bool has_base_model(const fs::path& checkpoint) {
  return path_exists(checkpoint / kProvenanceName);
}

bool has_indexed_examples(const fs::path& checkpoint) {
  return RunIdentity::of_checkpoint(checkpoint).stamp().contains("identity.input.the examples");
}

}  // namespace

std::optional<fs::path> find_final_module(const fs::path& path) {
  if (file_type_of(path) != fs::file_type::directory || path_exists(path / "tokenizer")) {
    return std::nullopt;
  }
  fs::path checkpoint;
  try {
    checkpoint = final_checkpoint(path);
    if (!has_indexed_examples(checkpoint) || has_base_model(checkpoint)) {
      return std::nullopt;
    }
  } catch (const InputError&) {
    return std::nullopt;  // it may be any other model, whose reader says what is wrong
  }
  if (is_unfinished_run(path)) {
    reject_unfinished_run(path, checkpoint);
  }
  return checkpoint;
}

}  // namespace rhea
