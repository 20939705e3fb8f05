#include "rhea/train/run/held_out.h"

#include "rhea/checkpoint/index.h"
#include "rhea/checkpoint/step_folders.h"
#include "rhea/config/run_config.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/config/train_config.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/data/loader/split.h"
#include "rhea/data/loader/trained_examples.h"
#include "rhea/pretrained/description.h"
#include "rhea/train/builders/dataset.h"
#include "rhea/train/checkpointer.h"
#include "rhea/train/run/identity.h"
#include "rhea/train/run_folder.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

namespace fs = std::filesystem;

std::string dataset_name(const DatasetConfig& dataset) {
  std::vector<std::string> paths;
  for (const std::string& path : dataset.path) {
    paths.push_back(fs::absolute(path).lexically_normal().string());
  }
  return fmt::format("{} {} {}", paths, dataset.subset, dataset.split);
}

// The run's own data, and the tokenizer that reads the data of an earlier run.
struct RunData {
  const TrainConfig& config;
  const Tokenizer& tokenizer;
  const DataLoader& training;
};

// Returns no corpora if the dataset is gone, or too large to tokenize for this alone.
Corpora reopen_dataset(const DatasetConfig& dataset, const Tokenizer& tokenizer) {
  constexpr std::uintmax_t kMaxBytes = 256 << 20;
  const auto is_small_file = [](const std::string& path) {
    return fs::is_regular_file(path) && fs::file_size(path) <= kMaxBytes;
  };
  try {
    return std::ranges::all_of(dataset.path, is_small_file) ? build_dataset(dataset, tokenizer).corpora : Corpora();
  } catch (const InputError&) {
    return {};
  }
}

// If a checkpoint has no record, its config has to tell what it was trained on.
TrainedExamples trained_in(const fs::path& checkpoint, const RunData& run, bool has_same_data) {
  if (auto recorded = read_trained_examples(checkpoint)) {
    return std::move(*recorded);
  }
  DatasetConfig dataset;
  ValidationConfig validation;
  const auto saved = saved_run(run.config.job, checkpoint / kConfigName);
  read_saved_config(dataset, *saved);
  read_saved_config(validation, *saved);
  DataLoaderOptions options;
  options.pairs = dataset.format.starts_with("preference") && dataset.overlong != "split" && dataset.packing != "concat";
  const std::string name = dataset_name(run.config.dataset);
  if (has_same_data || dataset_name(dataset) == name) {
    options.pairs = run.training.options().pairs;
    options = with_split(options, Split::kTraining, run.config.dataset, validation, run.training.corpora(), run.tokenizer);
    return trained_examples(name, run.training.corpora(), options);
  }
  if (!holds_out_examples(run.config.validation)) {
    return {};
  }
  dataset.streaming = false;
  dataset.cache_folder = run.config.dataset.cache_folder;
  const Corpora corpora = reopen_dataset(dataset, run.tokenizer);
  if (corpora.empty()) {
    log_warning("{} does not record its examples, so Rhea cannot check that the held-out ones are not among them",
                checkpoint.string());
    return {};
  }
  options = with_split(options, Split::kTraining, dataset, validation, corpora, run.tokenizer);
  return trained_examples(dataset_name(dataset), corpora, options);
}

// Text that was cut in other places gives other documents, which no record recognizes.
void reject_other_passages(const fs::path& checkpoint, const TrainConfig& config) {
  const auto saved = checkpoint.empty() ? nullptr : find_saved_run(config.job, checkpoint);
  if (saved == nullptr || !holds_out_examples(config.validation) ||
      saved->data.passage_bytes == spec_of(config.dataset).passage_bytes) {
    return;
  }
  DatasetConfig before;
  read_saved_config(before, *saved);
  if (dataset_name(before) == dataset_name(config.dataset)) {
    fail_usage(
        "the model was trained on this text in other passages, so no part of it can be held out. Set validation.path, or "
        "validation.enable=false");
  }
}

TrainedExamples trained_earlier(const RunData& run, const StartingPoint& start) {
  if (!start.checkpoints.empty()) {
    reject_other_passages(start.checkpoints.front(), run.config);
    const bool continues_data = !start.model_only && std::ranges::count(start.exclude, "data") == 0;
    return trained_in(start.checkpoints.front(), run, continues_data);
  }
  const fs::path checkpoint = checkpoint_behind(run.config.base_model(), *saved_runs_of(run.config.job));
  reject_other_passages(checkpoint, run.config);
  return checkpoint.empty() ? TrainedExamples() : trained_in(checkpoint, run, /*has_same_data=*/false);
}

// An index names an example only among examples with the same content hash.
bool has_other_examples(const TrainConfig& config, const Checkpointer& checkpointer) {
  if (!config.is_indexed() || checkpointer.start().checkpoints.empty()) {
    return false;
  }
  const std::string name = "identity.input.the examples";
  const RunIdentity saved = RunIdentity::of_checkpoint(checkpointer.start().checkpoints.front());
  return saved.stamp().contains(name) && saved.stamp().at(name) != checkpointer.identity().stamp().at(name);
}

void warn_of_trained_indices(const DataLoader& validation, const TrainedExamples& earlier, const TrainedExamples& now) {
  const HeldOutSet asked{validation.corpora(), validation.options()};
  if (without_trained(asked, earlier, now).num_examples() < asked.num_examples()) {
    log_warning("the examples have changed, so Rhea cannot check that the held-out ones are new to the model");
  }
}

DataLoader* drop_trained(DataLoader& validation, const TrainedExamples& earlier, const TrainedExamples& now, bool has_path_key) {
  const HeldOutSet asked{validation.corpora(), validation.options()};
  const HeldOutSet untrained = without_trained(asked, earlier, now);
  const std::int64_t all = asked.num_examples();
  const std::int64_t left = untrained.num_examples();
  if (left == all) {
    return &validation;
  }
  if (left == 0) {
    log_warning("all {} held-out examples were trained on earlier, so this run is not validated or evaluated{}", all,
                has_path_key ? ". Set validation.path" : "");
    return nullptr;
  }
  log_warning("{} of the {} held-out examples were trained on earlier, so only the other {} are scored{}", all - left, all, left,
              has_path_key ? ". For more, set validation.path" : "");
  validation.reset(untrained.corpora, untrained.options);
  return &validation;
}

// A validation set that the user has named stays whole if nothing else would be left of it.
void drop_trained_of_named(DataLoader& validation, const TrainedExamples& earlier, const TrainedExamples& now) {
  HeldOutSet named{validation.corpora(), validation.options()};
  const std::int64_t all = named.num_examples();
  named.options.excluded.merge(trained_documents(named, earlier, now));
  std::erase_if(named.corpora, [&named](const auto& corpus) { return CorpusSplit(corpus, named.options).num_documents() == 0; });
  if (named.corpora.empty()) {
    log_warning("all {} validation examples were trained on earlier, so their scores are too optimistic", all);
  } else if (named.num_examples() < all) {
    log_warning("{} of {} validation examples were trained on earlier, so they are not scored", all - named.num_examples(), all);
    validation.reset(named.corpora, named.options);
  }
}

}  // namespace

fs::path checkpoint_behind(const fs::path& model, SavedRuns& runs) {
  if (model.empty() || !fs::exists(model)) {
    return {};
  }
  if (fs::exists(model / kIndexName)) {
    return model;
  }
  for (const fs::path& run : {model, fs::canonical(model).parent_path()}) {
    if (!run_folder_of(run / kConfigName)) {
      continue;
    }
    CheckpointConfig checkpoint;
    read_saved_config(checkpoint, *runs.read(run / kConfigName));
    const std::vector<std::int64_t> steps = list_complete_steps(run / checkpoint.folder);
    if (!steps.empty()) {
      return run / checkpoint.folder / step_folder_name(steps.back());
    }
  }
  return {};
}

std::optional<TrainedExamples> recorded_examples(const fs::path& model, SavedRuns& runs) {
  if (const fs::path checkpoint = checkpoint_behind(model, runs); !checkpoint.empty()) {
    return read_trained_examples(checkpoint);
  }
  const fs::path run = run_of_model(model);
  return run.empty() ? std::nullopt : read_trained_examples(run / "eval");
}

DataLoader* protect_held_out(const TrainConfig& config, const Tokenizer& tokenizer, const DataLoader& training,
                             DataLoader* validation, Checkpointer& checkpointer) {
  TrainedExamples earlier = trained_earlier({config, tokenizer, training}, checkpointer.start());
  const TrainedExamples now = trained_examples(dataset_name(config.dataset), training.corpora(), training.options());
  if (has_other_examples(config, checkpointer)) {
    if (validation != nullptr) {
      warn_of_trained_indices(*validation, earlier, now);
    }
    earlier = {};
  }
  if (validation != nullptr && !earlier.shares.empty()) {
    if (validation->options().split == Split::kHeldOut) {
      validation = drop_trained(*validation, earlier, now, /*has_path_key=*/!config.is_indexed());
    } else {
      drop_trained_of_named(*validation, earlier, now);
    }
  }
  if (validation != nullptr && holds_out_examples(config.validation) && !checkpointer.spec().data.knows_trained_examples) {
    log_warning("{}", kUncheckedHeldOut);
  }
  earlier.add(now);
  for (auto& [name, contents] : trained_examples_files(earlier)) {
    checkpointer.add_file(name, std::move(contents));
  }
  return validation;
}

}  // namespace rhea
