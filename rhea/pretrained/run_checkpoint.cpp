#include "rhea/pretrained/run_checkpoint.h"

#include "rhea/checkpoint/reader.h"
#include "rhea/checkpoint/safetensors.h"
#include "rhea/checkpoint/step_folders.h"
#include "rhea/config/pretrain_config.h"
#include "rhea/config/run_config.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/shell_word.h"
#include "rhea/metrics/validation_history.h"
#include "rhea/pretrained/added_parameters.h"
#include "rhea/pretrained/configured_model.h"
#include "rhea/pretrained/custom_model.h"
#include "rhea/pretrained/recorded_prompt.h"
#include "rhea/tokenizers/tokenizer.h"

#include <algorithm>
#include <set>
#include <utility>

namespace rhea {
namespace {

namespace fs = std::filesystem;

class CheckpointWeights : public WeightSource {
 public:
  CheckpointWeights(fs::path checkpoint, fs::path encoder_folder)
      : checkpoint_(std::move(checkpoint)), encoder_folder_(std::move(encoder_folder)) {
    for (const auto& [name, record] : read_complete_index(checkpoint_).model) {
      names_.push_back(name);
    }
    for (const std::string& name : auxiliary_parameters_of(checkpoint_)) {
      std::erase(names_, name);
    }
    if (const fs::path added = fs::canonical(checkpoint_).parent_path().parent_path() / kAddedParametersName; fs::exists(added)) {
      const SafetensorsFile file(added);
      std::erase_if(names_, [&file](const std::string& name) { return file.entries().contains(name); });
    }
  }

  std::vector<std::string> names() const override { return names_; }
  fs::path encoder_folder() const override { return encoder_folder_; }

  // The files stay open until the last tensor of a model has been read, so that their checksums are computed once.
  ops::Weight load(const std::string& name) const override {
    if (!read_tensor_) {
      read_tensor_ = open_checkpoint_model(checkpoint_);
    }
    at::Tensor tensor = read_tensor_(name);
    loaded_.insert(name);
    if (loaded_.size() == names_.size()) {
      loaded_.clear();
      read_tensor_ = nullptr;
    }
    return tensor;
  }

 private:
  fs::path checkpoint_;
  fs::path encoder_folder_;
  std::vector<std::string> names_;
  mutable std::function<at::Tensor(const std::string&)> read_tensor_;
  mutable std::set<std::string> loaded_;
};

std::string checkpoint_folder_name(const fs::path& run) {
  const fs::path config = run / kConfigName;
  return fs::exists(config) ? read_run_config(config).checkpoint.folder : CheckpointConfig().folder;
}

bool is_built_in(const ModelConfig& model) {
  return !model.config.empty() || std::ranges::count(model_families(), model.name) > 0;
}

}  // namespace

PretrainConfig read_run_config(const fs::path& config_toml) {
  PretrainConfig config;
  const RunSpec saved = read_run_spec(config_toml);
  read_saved_config(config, saved);
  set_spec(config.dataset, saved.data);
  return config;
}

fs::path tokenizer_of_checkpoint(const fs::path& checkpoint) {
  for (const fs::path& folder : {checkpoint, fs::canonical(checkpoint).parent_path().parent_path() / "tokenizer"}) {
    if (!tokenizer_file_in(folder).empty()) {
      return folder;
    }
  }
  fail("{}: the model's tokenizer is missing, both here and in the run's folder", checkpoint.string());
}

std::shared_ptr<const WeightSource> checkpoint_weights(const fs::path& checkpoint, const fs::path& encoder_folder) {
  return std::make_shared<CheckpointWeights>(checkpoint, encoder_folder);
}

// A run that was killed may have validated beyond its newest checkpoint.
fs::path best_or_newest(const fs::path& run, const fs::path& newest) {
  if (list_steps(run / kBestFolderName).empty()) {
    return newest;
  }
  const std::int64_t newest_step = step_of(newest.filename().string()).value_or(0);
  std::vector<ValidationPoint> history = validations_of_last_stage(run, read_run_spec(newest / kConfigName));
  std::erase_if(history, [newest_step](const ValidationPoint& point) { return point.step > newest_step; });
  if (history.empty() || best_validation(history).step == history.back().step) {
    return newest;
  }
  const std::int64_t step = best_validation(history).step;
  const fs::path best = run / kBestFolderName / step_folder_name(step);
  if (!why_incomplete(best).empty()) {
    fail("the best weights of {}, those of step {}, are missing or damaged. To use its last ones, which scored worse, name {}",
         run.string(), step, newest.string());
  }
  return best;
}

void reject_unfinished_run(const fs::path& run, const fs::path& checkpoint, const std::string& advice) {
  fail_usage("{} has not finished. To finish it: rhea resume {}. To use its weights so far, name {}{}", run.string(),
             shell_word(run.string()), checkpoint.string(), advice);
}

bool is_unfinished_run(const fs::path& run) {
  std::vector<Ending> endings;
  for (const std::string& name : names_in(run)) {
    const fs::path file = name.starts_with("replica-") ? run / name / kOutcomeName : run / name;
    if (const auto outcome = file.filename() == kOutcomeName ? read_outcome(file) : std::nullopt) {
      endings.push_back(outcome->ending);
    }
  }
  return !endings.empty() && std::ranges::count(endings, Ending::kFinished) == 0;
}

bool is_run(const fs::path& path) {
  // Replica groups share the checkpoints of a folder whose other files each of them has for itself.
  const bool holds_groups = !list_steps(path / CheckpointConfig().folder).empty();
  return fs::exists(path / kIndexName) || fs::exists(path / kConfigName) || !list_steps(path).empty() || holds_groups;
}

Pretrained open_run(const fs::path& path) {
  const fs::path newest = resolve_checkpoint(path, checkpoint_folder_name(path));
  if (fs::exists(newest / kCustomModelName) && read_run_spec(newest / kConfigName).setting("model.flavor").empty()) {
    reject_custom_model(newest);  // a Module
  }
  if (is_unfinished_run(path)) {
    reject_unfinished_run(path, newest);
  }
  const fs::path checkpoint = best_or_newest(path, newest);
  const PretrainConfig config = read_run_config(checkpoint / kConfigName);
  Pretrained source{.name = path.string(), .weights = checkpoint_weights(checkpoint)};
  if (fs::exists(checkpoint / kCustomModelName) || !is_built_in(config.model)) {
    adopt_custom_architecture(source, checkpoint / kConfigName);
  } else {
    source.args = configured_model_args(config);
    source.family = configured_family(config.model);
  }
  source.tokenizer = tokenizer_of_checkpoint(checkpoint);
  if (auto* decoder = std::get_if<DecoderArgs>(&source.args)) {
    decoder->moe.balances_by_bias = false;  // fine-tuning leaves the bias as it is
  }
  if (config.dataset.add_bos != "auto") {
    source.adds_bos = config.dataset.add_bos == "true";
  }
  if (const auto eos = load_tokenizer(source.tokenizer)->eos_id()) {
    source.end_tokens = {*eos};
  }
  source.pinned_base = fs::canonical(checkpoint).string();
  source.system_prompt = config.dataset.system_prompt;
  source.chat_template_kwargs = config.dataset.chat_template_kwargs;
  source.tools = config.dataset.tools;
  infer_prompt_settings(config.dataset, source);
  return source;
}

}  // namespace rhea
