// Resolves the defaults of a run from its settings and from facts that others have read. Nothing here opens a file.
// finetune/plan/resolve_run.cpp gathers the facts and calls these functions in order.
#pragma once

#include "rhea/config/finetune_config.h"
#include "rhea/config/spec/run_spec.h"

namespace rhea {

inline constexpr std::int64_t kWidestNarrowModel = 256;  // its hidden size

// The run whose checkpoint will be loaded: the one in job.dump_folder, or else that of checkpoint.initial_load_path.
struct LoadedRun {
  std::shared_ptr<const RunSpec> spec = {};  // null: none
  bool resumes = false;
};

// The settings under which a data position was saved, and under which alone it holds.
struct PositionSettings {
  DatasetConfig dataset;
  std::int64_t seq_len = 0;
  std::int64_t filled_tokens = 0;
};

struct EarlierRuns {
  std::optional<FinetuneConfig> saved = {};  // of the fine-tune that resumes
  SavedSettings derived = {};                // its RunSpec::derived
  SavedSettings settings = {};               // and its RunSpec::settings
  std::optional<PositionSettings> position = {};
  std::optional<FinetuneConfig> parent = {};  // of the run that a new one starts from, if it has the same data
};

// What a fine-tuned model says of its training.
struct ParentModel {
  DatasetConfig dataset;      // as in its Description, with its prompt settings
  std::string split_by = {};  // empty: it held nothing out
  bool records_examples = false;
};

// In tokens, of the first examples.
struct ExampleLengths {
  std::int64_t needed = 0;  // by the longest of all, with a separator after each document
  std::int64_t longest = 0;
  std::int64_t examples = 0;
  std::int64_t tokens = 0;
};

// A table with more tokens than this many default sequences keeps their length.
inline constexpr std::int64_t kEnoughStepsPerEpoch = 80;

// Takes over how the loaded run has read its data.
void adopt_loaded_run(TrainConfig& config, KeyTable& keys, const LoadedRun& loaded);

// Makes validation.share=0 turn validation off, unless that has data of its own.
void resolve_empty_share(ValidationConfig& validation);

// Sets the defaults that depend on other settings, on the model's size and on earlier runs. Calling it again is harmless.
void resolve_settings(FinetuneConfig& config, const KeyTable& keys, const EarlierRuns& earlier);

// Returns the rate of a supervised LoRA run on this model. Needs dependent_defaults.hidden_size.
double tuned_learning_rate(const FinetuneConfig& config);

// Call it before resolve_settings(). A narrow model from model.flavor=auto is fine-tuned in full by default, at a fraction of its
// pre-training rate: its frozen head would limit what an adapter can learn. `base` is the run of model.path, or null.
void resolve_narrow_base(FinetuneConfig& config, const KeyTable& keys, const EarlierRuns& earlier, const RunSpec* base);

// Returns [dataset] with the columns or the template of the parent; nothing if it has none, or the user has chosen others.
std::optional<DatasetConfig> with_parent_columns(DatasetConfig dataset, const KeyTable& keys, const ParentModel& parent);
// Takes the parent's table, which can then only widen, and its way to split it.
void inherit_table(FinetuneConfig& config, const KeyTable& keys, const ParentModel& parent);
// For data that the chat template renders.
void inherit_prompt(DatasetConfig& dataset, const KeyTable& keys, const ParentModel& parent);
// Tells whether the examples that the parent has trained on can be recognized in this dataset.
bool recognizes_examples(const DatasetConfig& dataset, const ParentModel& parent);

struct LengthFacts {
  std::function<ExampleLengths()> measure;                      // is called only if it is needed
  std::function<std::int64_t(std::int64_t)> longest_that_fits;  // the model's context and the memory, for examples of a length
  std::function<std::int64_t()> context = [] { return std::int64_t{0}; };  // of the model; 0: not known
  std::int64_t ranks = 1;
};

// Raises a default training.seq_len until the examples fit. For a small table, lowers it to about five rows, and a default
// learning rate by the square root of that factor. It never exceeds the model's context. With counts_pairs(), it makes a step of
// about eight pairs. A run that loads a data position keeps its length.
void resolve_sequence_length(FinetuneConfig& config, const KeyTable& keys, const EarlierRuns& earlier, const LengthFacts& facts);

template <class T>
void set_default(const KeyTable& keys, std::string_view name, T& field, const T& value) {
  if (!keys.is_given(name)) {
    field = value;
  }
}

}  // namespace rhea
