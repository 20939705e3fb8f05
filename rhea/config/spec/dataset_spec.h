// What a run has decided about its data, beyond the keys of [dataset]. It travels in DatasetConfig::spec.
//
// To add a decision: give it a member, list it in spec_json.cpp, and set it in data/survey.cpp. Training, a resume, and the
// Description of every result and export then have it. If its default does not hold for stored runs, set it in migrate.cpp.
#pragma once

#include "rhea/config/dataset_config.h"
#include "rhea/config/read_options.h"
#include "rhea/config/spec/table_spec.h"

namespace rhea {

class TableRecords;

// The values of dataset.format. kAuto: not known.
enum class DataFormat : std::uint8_t { kAuto, kText, kInstruct, kChat, kPrompt, kPreference, kPreferenceText };

std::string name_of(DataFormat format);
DataFormat data_format_named(std::string_view name);

// How one path of a mixture is read. kUnmapped: chats with the usual field names, which lack those of dataset.column_map.
enum class PathRole : std::uint8_t { kUsual, kText, kUnmapped };

enum class ThinkingChoice : std::uint8_t { kOpen, kOff, kOn };

// What dataset.epochs=-1 means.
struct EpochChoice {
  std::uint64_t basis = 0;  // a hash of the sizes and settings for which it holds
  std::int64_t fixed = 0;
  std::int64_t most = 0;  // with eval.find_length
};

// In tokens, the longest of all rows that a model was trained on. 0: not known, as after training on pairs or prompts.
struct RowLengths {
  std::int64_t prompt = 0;
  std::int64_t response = 0;
};

// What the starting weights have learned of a table.
struct EarlierTable {
  TableSpec table = {};                 // has no outputs if there is none
  std::vector<std::string> paths = {};  // of all tables that they were trained on; these alone are saved
};

struct DatasetSpec {
  // The members of this group hold for the files and settings with this stamp_of(). 0: for none.
  std::uint64_t stamp = 0;
  DataFormat format = DataFormat::kAuto;
  std::string format_description = {};
  std::vector<PathRole> roles = {};  // empty: all paths are usual
  ThinkingChoice thinking = ThinkingChoice::kOpen;

  bool has_pictures = false;                        // which the model sees
  std::optional<TableSpec> table = {};              // that the model fills in. A run on pairs or prompts has its parent's
  std::vector<std::string> parent_column_map = {};  // of such a run without its own, for the files that it predicts
  std::vector<std::vector<std::uint64_t>> rare_labels = {};  // the prompts of each, of which one must be trained on
  std::vector<std::uint64_t> leaked_records = {};            // of the validation set: data/loader/leaked_examples.h
  std::int64_t passage_bytes = 0;                            // data/readers/passages.h; 0: text files are not cut
  std::int64_t chat_tokens = 0;          // data/sample_formats/values/long_chats.h; 0: chats are not shortened
  std::int64_t filled_tokens = 0;        // as in DataLoaderOptions
  std::int64_t budget_milliseconds = 0;  // the training.max_seconds that model.flavor=auto has made steps of
  EpochChoice epochs = {};
  bool knows_trained_examples = true;  // of all runs that the weights have been through
  bool rates_guessed_kinds = false;    // a model's confidence was fitted as if all kinds of its table were declared
  std::string answer_kind = "auto";    // as eval.kind. Only the Description of a result has these two
  std::string main_metric = {};        // of the responses; empty: not chosen
  RowLengths longest = {};
  std::vector<std::string> picture_columns = {};        // among the inputs of the table
  std::map<std::string, std::string> hub_commits = {};  // of the datasets and the teacher, by their names on the hub
  std::string quiz_layout = {};                         // eval/tasks/detect_choices.h; empty: the records have no choices

  // The rest is not saved.
  bool is_resumed = false;    // all of the above is what the run saved
  bool writes_nulls = false;  // in a new layout of responses
  EarlierTable earlier = {};
  std::vector<std::uint64_t> unscored_records = {};  // in an evaluation on validation sets: the leaked ones of all its runs
  std::shared_ptr<const TableRecords> rows = {};

  void forget_files();
};

// Returns the config's spec, or a default one.
DatasetSpec spec_of(const DatasetConfig& dataset);
void set_spec(DatasetConfig& dataset, DatasetSpec spec);

// Returns the config as a Description has it: with the spec, and its table in table_schema.
DatasetConfig as_trained(DatasetConfig dataset, const DatasetSpec& spec);
// Returns the table of such a config.
std::optional<TableSpec> trained_table(const DatasetConfig& dataset);

// Tells whether the data holds pairs or prompts, which refine a model's task instead of giving it one.
bool refines_task(const DatasetConfig& dataset);

bool may_have_several_outputs(const DatasetConfig& dataset);

// That is the only column map that a table can have.
bool maps_only_mark(const DatasetConfig& dataset);

bool reads_pictures(const DatasetConfig& dataset);
void set_has_pictures(DatasetConfig& dataset, bool has_pictures);

}  // namespace rhea
