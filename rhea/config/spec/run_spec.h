// What a run is, decided once. A run folder and each checkpoint store it in two files: config.toml has every key, among them the
// prompt, the split and the decoding, and run_spec.json has the decisions without a key.
#pragma once

#include "rhea/config/changed_settings.h"
#include "rhea/config/file_readers.h"
#include "rhea/config/spec/dataset_spec.h"

namespace rhea {

class JsonView;
struct JobConfig;

inline constexpr const char* kRunSpecName = "run_spec.json";

using ConfigHashes = std::map<std::string, std::uint64_t>;  // by short name

// See bundled_configs.h.
struct BundledConfigs {
  std::optional<ConfigHashes> hashes = {};  // for the run to save
  SavedSettings kept = {};                  // the run's values that the command would have changed
};

// A setting that a resume has changed, after this step.
struct RecordedChange {
  std::int64_t step = 0;
  std::string name = {};
  std::string value = {};
  std::string old_value = {};
};

// Where the data stood when a run began, or was resumed with other settings.
struct DataStart {
  std::int64_t step = 0;
  std::int64_t global_batch_size = 0;
  bool is_unpacked = false;   // for a model that crosses documents
  std::string position = {};  // a DataPosition as JSON
};

// Stands in such a change for the recipe's source or program.
inline constexpr const char* kRecipeChange = "recipe";
// `rhea resume` sets these variables: the first always, and the second if the user has named the recipe.
inline constexpr const char* kResumeVariable = "RHEA_RESUMED_RUN";
inline constexpr const char* kNamedRecipeVariable = "RHEA_NAMED_RECIPE";
// The libraries that `--recipe FILE` has built for custom models, one per line.
inline constexpr const char* kArchitecturesVariable = "RHEA_ARCHITECTURES";

struct RunSpec {
  ConfigFile config = {};
  SavedSettings settings = {};  // of that file, with the implied ones
  SavedSettings implied = {};   // what the run had for the keys that its file lacks
  SavedSettings derived = {};   // the defaults that were resolved for it
  DatasetSpec data = {};
  std::map<std::string, std::int64_t> architecture = {};  // the sizes that the model's tensors do not show
  std::optional<ConfigHashes> bundled_configs = {};       // that it began with; absent: not recorded
  std::string recipe = {};                                // from recipe_identity(); empty: not recorded
  std::vector<RecordedChange> changes = {};               // oldest first
  std::vector<DataStart> data_starts = {};                // likewise
  bool may_be_read_differently = false;                   // its files may give other tokens today, although they are unchanged

  // Returns a value as TOML; empty if the run has no such key.
  [[nodiscard]] std::string setting(const std::string& name) const;
};

// Reads the spec that this config.toml belongs to, through migrate.h. Throws UsageError for a bad config, and Error for
// a bad run_spec.json.
RunSpec read_run_spec(const std::filesystem::path& config_toml);

// The specs that one job has read, so that parsing, the run folder and the results share one reading of each.
class SavedRuns {
 public:
  std::shared_ptr<const RunSpec> read(const std::filesystem::path& config_toml);

  // What parsing has found by comparing the job's configs with its saved run.
  BundledConfigs& bundled_configs() { return bundled_configs_; }

 private:
  BundledConfigs bundled_configs_;
  std::map<std::string, std::shared_ptr<const RunSpec>> specs_;  // by the identity of the file, which a rewrite changes
};

// Returns the job's, or new ones if it has none.
std::shared_ptr<SavedRuns> saved_runs_of(const JobConfig& job);

// Both go through those. The second returns null for a missing or bad config.
std::shared_ptr<const RunSpec> saved_run(const JobConfig& job, const std::filesystem::path& config_toml);
std::shared_ptr<const RunSpec> find_saved_run(const JobConfig& job, const std::filesystem::path& folder);

// Returns the spec of a run that is starting, as far as parsing has resolved it.
RunSpec starting_spec(const TrainConfig& config);

// Sets the fields of those keys that the table has, without marking them as given.
void apply_settings(const KeyTable& keys, const SavedSettings& settings);
// Does so for the keys with these names, unless they are given.
void keep_settings(const KeyTable& keys, SavedSettings settings, const std::vector<std::string_view>& names);

// Returns what the user has chosen and what decides what the run learns, its recipe included, but not debug.seed.
SavedSettings settings_beside_seed(const RunSpec& spec);

// The members of run_spec.json.
std::string run_spec_json(const RunSpec& spec);
void parse_run_spec(const JsonView& json, RunSpec& spec);

// The part of it that travels with a model. It says nothing about the files, and a Description has the table beside it.
std::string shared_spec_json(const DatasetSpec& spec);
DatasetSpec parse_dataset_spec(const JsonView& json);

}  // namespace rhea
