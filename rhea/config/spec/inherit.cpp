// What a run takes from the checkpoint that it loads, and from the model that it starts from.

#include "rhea/config/child_keys.h"
#include "rhea/config/pretrain_config.h"
#include "rhea/config/run_config.h"
#include "rhea/config/spec/earlier_runs.h"
#include "rhea/config/spec/resolve.h"
#include "rhea/core/error.h"
#include "rhea/core/process/launched_ranks.h"

#include <algorithm>
#include <numeric>

namespace rhea {
namespace {

bool names_columns(const DatasetConfig& dataset) {
  return !dataset.inputs.empty() || !dataset.column_map.empty() || dataset.prompt_template != DatasetConfig().prompt_template;
}

bool has_pairs(const DatasetConfig& dataset) {
  return dataset.format.starts_with("preference");
}

void add_missing(std::vector<std::string>& list, const std::vector<std::string>& more) {
  for (const std::string& item : more) {
    if (std::ranges::count(list, item) == 0) {
      list.push_back(item);
    }
  }
}

// The first table decides the columns, and a further one adds its labels.
void add_earlier_table(EarlierTable& earlier, const TableSpec& table, const DatasetConfig& trained) {
  if (earlier.table.outputs.empty()) {
    earlier.table = table;
  }
  for (OutputColumn& column : earlier.table.outputs) {
    if (const OutputColumn* other = table.find_output(column.name); other != nullptr && !column.values.empty()) {
      add_missing(column.values, other->values);
    }
  }
  add_missing(earlier.paths, spec_of(trained).earlier.paths);
  if (!trained.outputs.empty()) {
    add_missing(earlier.paths, trained.path);
  }
}

// The run resumes on the tokens that it started with.
void keep_reading_rules(KeyTable& keys, const DatasetConfig& saved, const std::string& origin) {
  if (!keys.is_given("dataset.thinking") && saved.thinking == "verbatim") {
    keys.require_key("dataset", "thinking", origin).set(saved.thinking, origin);
  }
  if (!keys.is_given("dataset.read_pictures") && !saved.read_pictures) {
    keys.require_key("dataset", "read_pictures", origin).set(saved.read_pictures, origin);
  }
}

// By default, a step has a microbatch for each rank. On other ranks, the run keeps the batch that it began with. A recipe may
// have a default of its own, which its key notes.
void keep_batch_size(TrainConfig& config, KeyTable& keys, const RunSpec& saved) {
  constexpr const char* kGlobal = "training.global_batch_size";
  if (config.training.global_batch_size >= 0 || saved.derived.contains(kGlobal) || !keys.has_key(kGlobal) ||
      !keys.require_key("training", "global_batch_size", "").default_note.empty()) {
    return;
  }
  TrainingConfig before;
  read_saved_config(before, saved);
  const std::int64_t local =
      keys.is_given("training.local_batch_size") ? config.training.local_batch_size : before.local_batch_size;
  const std::int64_t ranks = launched_ranks() / config.parallelism.model_parallel_size();
  const std::int64_t batch = saved_batch_size(saved.config.path.parent_path());
  const bool is_new_size = before.global_batch_size < 0 && local != before.local_batch_size;
  if (batch == 0 || ranks == 0 || is_new_size || batch == local * ranks) {
    return;
  }
  if (batch % ranks != 0) {
    fail_usage("the run in {} takes {} sequences in a step, which {} ranks cannot share. To change that, resume it with {}={}",
               config.job.dump_folder, batch, ranks, kGlobal, local * ranks);
  }
  const std::string origin = saved.config.path.string();
  keys.require_key("training", "global_batch_size", origin).set(batch, origin);
  keys.require_key("training", "local_batch_size", origin).set(std::gcd(local, batch / ranks), origin);
}

bool reads_a_path_of(const DatasetConfig& dataset, const DatasetConfig& saved) {
  return std::ranges::any_of(dataset.path, [&saved](const std::string& path) {
    return std::ranges::count(saved.path, std::filesystem::absolute(path).lexically_normal().string()) > 0;
  });
}

// Outputs alone leave the inputs open.
bool gives_columns(const KeyTable& keys) {
  return keys.is_given("dataset.text_key") || std::ranges::any_of(keys.keys(), [&keys](const Key& key) {
           return key.is_given && keys.in_child(key) == InChild::kWithColumns && key.name != "outputs";
         });
}

// Returns a config with the parent's columns as they apply to this dataset, if any do.
std::optional<DatasetConfig> offered_columns(const DatasetConfig& trained, const DatasetConfig& dataset) {
  DatasetConfig offered;
  if (const auto table = trained_table(trained); table && (dataset.format == "auto" || dataset.format == "chat")) {
    offered.inputs = table->inputs;
    offered.outputs = table->output_names();
    offered.column_map = trained.outputs.empty() ? offered.column_map : trained.column_map;
    return offered;
  }
  offered.column_map = spec_of(trained).parent_column_map;
  if (!offered.column_map.empty() && !has_pairs(dataset)) {
    return offered;
  }
  const bool has_same_format = dataset.format == trained.format || (dataset.format == "auto" && !has_pairs(trained)) ||
                               (dataset.format == "prompt" && trained.format == "chat");
  const bool has_columns = trained.inputs.empty() && (names_columns(trained) || trained.format == "instruct");
  return has_same_format && has_columns ? std::optional(trained) : std::nullopt;
}

}  // namespace

void PretrainConfig::inherit_model(const KeyTable& keys, const RunSpec& loaded) {
  if (loaded.settings.contains("model.flavor")) {
    ModelConfig saved;
    read_saved_config(saved, loaded);
    inherit_keys(InChild::kFromCheckpoint, saved, keys, model);
  }
}

void adopt_loaded_run(TrainConfig& config, KeyTable& keys, const LoadedRun& loaded) {
  DatasetSpec spec;
  if (loaded.spec != nullptr) {
    DatasetConfig saved;
    read_saved_config(saved, *loaded.spec);
    config.inherit_model(keys, *loaded.spec);
    if (loaded.resumes) {
      keep_reading_rules(keys, saved, loaded.spec->config.path.string());
      keep_batch_size(config, keys, *loaded.spec);
      spec = loaded.spec->data;
      spec.is_resumed = true;
      if (std::ranges::count(config.checkpoint.exclude_from_loading, "data") > 0) {
        std::erase_if(spec.hub_commits, [](const auto& entry) { return entry.first.starts_with("hf://datasets/"); });
      }
    } else if (reads_a_path_of(config.dataset, saved)) {
      spec.passage_bytes = loaded.spec->data.passage_bytes;  // other cuts would make it another dataset
    }
    spec.knows_trained_examples = loaded.spec->data.knows_trained_examples;
    add_earlier_table(spec.earlier, loaded.spec->data.table.value_or(TableSpec()), as_trained(saved, loaded.spec->data));
  }
  spec.writes_nulls = !config.result_name().empty();
  set_spec(config.dataset, std::move(spec));
}

std::optional<DatasetConfig> with_parent_columns(DatasetConfig dataset, const KeyTable& keys, const ParentModel& parent) {
  const std::optional<DatasetConfig> offered = offered_columns(parent.dataset, dataset);
  const bool only_adds_mark = offered && !offered->inputs.empty() && dataset.inputs.empty() && maps_only_mark(dataset);
  if (!offered || (!only_adds_mark && (gives_columns(keys) || names_columns(dataset)))) {
    return std::nullopt;
  }
  inherit_keys(InChild::kWithColumns, *offered, keys, dataset);
  if (offered->format == "instruct") {
    dataset.format = offered->format;  // also in place of a given "auto"
    inherit_keys(InChild::kWithTemplate, *offered, keys, dataset);
  }
  return dataset;
}

void inherit_table(FinetuneConfig& config, const KeyTable& keys, const ParentModel& parent) {
  const std::optional<TableSpec> table = trained_table(parent.dataset);
  if (!table) {
    return;
  }
  DatasetSpec spec = spec_of(config.dataset);
  add_earlier_table(spec.earlier, *table, parent.dataset);
  spec.longest.response = std::max(spec.longest.response, spec_of(parent.dataset).longest.response);
  if (!parent.dataset.constrain_copies && refines_task(config.dataset)) {
    spec.earlier.table.copied.clear();  // these recipes reject that key
  }
  set_spec(config.dataset, std::move(spec));
  if (config.dataset.outputs.empty()) {
    return;
  }
  DatasetConfig offered = parent.dataset;
  offered.output_kinds.clear();  // the table hands them on, for the columns that stay
  const bool has_one_output = config.dataset.outputs.size() == 1 && config.dataset.outputs.front() != "*";
  offered.response_form = config.dataset.spec->earlier.table.writes_lines && !has_one_output ? "lines" : "json";
  inherit_keys(InChild::kForTables, offered, keys, config.dataset);
  if (config.dataset.outputs == offered.outputs || std::ranges::is_permutation(config.dataset.outputs, table->output_names())) {
    inherit_keys(InChild::kForSameOutputs, offered, keys, config.dataset);
  }
  if (!parent.split_by.empty() && !refines_task(parent.dataset)) {
    set_default(keys, "validation.split_by", config.validation.split_by, parent.split_by);
  }
}

void inherit_prompt(DatasetConfig& dataset, const KeyTable& keys, const ParentModel& parent) {
  DatasetConfig offered = parent.dataset;
  if (!dataset.chat_template.empty()) {
    offered.chat_template_kwargs.clear();  // another template may not read them
  }
  inherit_keys(InChild::kForChats, offered, keys, dataset);
}

// The survey compares the keys of two tables.
bool recognizes_examples(const DatasetConfig& dataset, const ParentModel& parent) {
  const DatasetConfig& trained = parent.dataset;
  if (!parent.records_examples || !spec_of(trained).knows_trained_examples) {
    return false;
  }
  if (refines_task(dataset) || refines_task(trained) || trained.format == "text") {
    return true;
  }
  return dataset.inputs.empty() == trained.inputs.empty() &&
         (!dataset.inputs.empty() || dataset.column_map == trained.column_map);
}

}  // namespace rhea
