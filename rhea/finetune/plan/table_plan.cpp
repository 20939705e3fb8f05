#include "rhea/finetune/plan/table_plan.h"

#include "rhea/config/finetune_config.h"
#include "rhea/config/finetune_recipes.h"
#include "rhea/config/run_config.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/core/text.h"
#include "rhea/data/sample_formats/column_map.h"
#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/data/table/derive_schema.h"
#include "rhea/data/table/label_checks.h"
#include "rhea/data/table/table_format.h"
#include "rhea/eval/run_data.h"
#include "rhea/train/builders/dataset.h"
#include "rhea/train/run_folder.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

std::optional<TableSpec> resumed_table(const FinetuneConfig& config, const RunFolder& folder) {
  const DatasetSpec* spec = current_spec(config.dataset);
  const auto changes_split = [](const ChangedSetting& change) {
    return change.name.starts_with("validation.") || change.name == "dataset.output_kinds";
  };
  if (spec == nullptr || !spec->is_resumed || std::ranges::any_of(folder.start().changes, changes_split)) {
    return std::nullopt;
  }
  return spec->table;
}

std::string list_setting(std::string_view key, const std::vector<std::string>& values) {
  return columns_setting(key, std::vector<std::string_view>(values.begin(), values.end()));
}

// Returns what the user has given, apart from the model, the data and the folder.
std::string other_given_settings(const FinetuneConfig& config) {
  std::string text;
  const KeyTable keys = keys_of(config);
  for (const Key& key : keys.keys()) {
    const std::string name = key.full_name();
    const bool is_given = config.job.origins.contains(name) && config.job.origins.at(name) >= ValueOrigin::kFile;
    const bool is_replaced = name == "model.path" || name == "dataset.path" || name == "dataset.weights" || key.section == "job";
    if (!is_given || is_replaced || name == "checkpoint.exclude_from_loading" || key.saved == Saved::kNever) {
      continue;
    }
    if (auto* const* list = std::get_if<std::vector<std::string>*>(&key.field)) {
      text += " " + list_setting(name, **list);
    } else {
      auto* const* word = std::get_if<std::string*>(&key.field);
      text += " " + shell_setting(name, word != nullptr ? **word : to_toml(key.field));
    }
  }
  return text;
}

std::string command_for_both_tables(const FinetuneConfig& config, const RunFolder& folder) {
  std::vector<std::string> paths = folder.spec().data.earlier.paths;
  if (paths.empty()) {
    paths = {"THE_MODELS_TRAINING_FILE"};
  }
  paths.insert(paths.end(), config.dataset.path.begin(), config.dataset.path.end());
  const std::string& run = config.job.dump_folder;
  return fmt::format(
      "rhea {} {} {} {}{}", find_finetune_recipe(config.job.recipe) != nullptr ? config.job.recipe : "finetune",
      shell_setting("model.path", folder.start().resumes ? run : config.model.path), list_setting("dataset.path", paths),
      shell_setting("job.dump_folder", run.substr(0, run.find_last_not_of('/') + 1) + "-both"), other_given_settings(config));
}

void warn_of_unseen_labels(const FinetuneConfig& config, const RunFolder& folder, const TableSpec& table) {
  constexpr std::size_t kListedLabels = 5;
  EarlierTable earlier = spec_of(config.dataset).earlier;
  std::erase_if(earlier.table.outputs,
                [&table](const OutputColumn& column) { return table.find_output(column.name) == nullptr; });
  std::vector<std::string> lists;
  for (const OutputColumn& column : unseen_labels(*table_records(config.dataset), earlier.table)) {
    const auto listed = std::span(column.values).first(std::min(kListedLabels, column.values.size()));
    const std::string more =
        column.values.size() > kListedLabels ? fmt::format(" and {} more", column.values.size() - kListedLabels) : "";
    lists.push_back(fmt::format("{}: {:?}{}", column.name, fmt::join(listed, ", "), more));
  }
  if (!lists.empty()) {
    log_warning("the new rows lack labels that the model has learned ({}), so it may forget them. To train on both files: {}",
                printable(fmt::to_string(fmt::join(lists, "; "))), command_for_both_tables(config, folder));
  }
}

TableSpec table_of_training_rows(const FinetuneConfig& config, const Dataset& dataset, const Tokenizer& tokenizer) {
  const DataLoaderOptions training =
      with_split(DataLoaderOptions(), Split::kTraining, config.dataset, config.validation, dataset.corpora, tokenizer);
  TableSpec table = trained_table_spec(config.dataset, dataset.corpora, training);
  const auto* format = dynamic_cast<const TableFormat*>(dataset.format.get());
  if (table.outputs.size() == 1 && (format == nullptr || !format->has_bare_responses(tokenizer))) {
    table.copied.clear();  // the whole response would have to be a copy
  }
  return table;
}

void check_labels(const DatasetConfig& dataset, const TableSpec& table) {
  const auto rows = table_records(dataset);
  if (!table.skips_empty_rows && dataset.empty_rows == "auto" && !table.rules.empty()) {
    reject_unlabelled_rows(*rows, table);
  }
  warn_of_dirty_cells(*rows, table);
}

void log_repeated_inputs(const Corpora& corpora) {
  std::vector<std::uint64_t> prompts;
  for (const auto& corpus : corpora) {
    for (std::int64_t document = 0; document < corpus->num_documents(); ++document) {
      prompts.push_back(corpus->prompt_hashes(document).prompt);
    }
  }
  std::ranges::sort(prompts);
  const std::int64_t repeats = std::ssize(std::ranges::unique(prompts));
  if (20 * repeats >= std::ssize(prompts)) {
    log_info("{} of {} rows repeat the input of another. The held-out score is for new inputs; those seen in training do better",
             with_thousands(repeats), with_thousands(std::ssize(prompts)));
  }
}

}  // namespace

void plan_table(const FinetuneConfig& config, const RunFolder& folder, const Dataset& dataset, const Tokenizer& tokenizer) {
  const std::optional<TableSpec> resumed = resumed_table(config, folder);
  const TableSpec table = resumed ? *resumed : table_of_training_rows(config, dataset, tokenizer);
  if (config.validation.enable && !holds_out_examples(config.validation)) {
    const TableRecords validation(validation_dataset(config.dataset, config.validation), TableRecords::Reads::kOnce);
    require_table_columns(validation, table);
    warn_of_values_outside_sets(validation, table);
  } else if (config.validation.enable) {
    warn_of_values_outside_sets(*table_records(config.dataset), table);  // which only held-out rows have
  }
  log_info("table schema: {}", printable(describe_table_spec(table)));
  for (const std::string& name : empty_inputs(*table_records(config.dataset), table)) {
    log_warning("the input column {:?} is empty in every row, so the model will not learn to read it", name);
  }
  if (!resumed) {
    check_labels(config.dataset, table);
    log_repeated_inputs(dataset.corpora);
    warn_of_unseen_labels(config, folder, table);
  }
  folder.spec().data.table = table;
  const std::filesystem::path file = std::filesystem::path(config.job.dump_folder) / kTableSchemaName;
  const bool may_be_rejected = folder.start().resumes && std::filesystem::exists(file);  // Checkpointer::load() then replaces it
  if (folder.is_writer() && !may_be_rejected) {
    std::filesystem::create_directories(config.job.dump_folder);
    write_file_atomically(file, table_spec_json(table));
  }
}

}  // namespace rhea
