#include "rhea/finetune/plan/table_plan.h"

#include "rhea/config/finetune_config.h"
#include "rhea/config/run_config.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/core/text.h"
#include "rhea/data/loader/split.h"
#include "rhea/data/sample_formats/column_map.h"
#include "rhea/data/sample_formats/prompt_hashes.h"
#include "rhea/data/table/derive_schema.h"
#include "rhea/data/table/label_checks.h"
#include "rhea/data/table/refined_table.h"
#include "rhea/data/table/table_format.h"
#include "rhea/eval/constraints/forbidden_answers.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/scores/column_scores.h"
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

// The user has chosen these rows, as with adapter.replay=0. Otherwise the earlier ones were added.
void warn_of_unseen_labels(const FinetuneConfig& config, const TableSpec& table) {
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
    log_warning("the new rows lack labels that the model has learned ({}), so it may forget them",
                printable(fmt::to_string(fmt::join(lists, "; "))));
  }
}

class SplitTable {
 public:
  SplitTable(const FinetuneConfig& config, const Dataset& dataset, const Tokenizer& tokenizer)
      : config_(&config),
        corpora_(dataset.corpora),
        tokenizer_(&tokenizer),
        format_(std::dynamic_pointer_cast<const TableFormat>(dataset.format)),
        training_(with_split(DataLoaderOptions(), Split::kTraining, config.dataset, config.validation, corpora_, tokenizer)),
        trained_(example_hashes(corpora_, training_)),
        checker_(tokenizer) {}

  TableSpec derive_from_training_rows() {
    TableSpec table = trained_table_spec(config_->dataset, corpora_, training_);
    if (table.outputs.size() == 1 && (format_ == nullptr || !format_->has_bare_responses(*tokenizer_))) {
      table.copied.clear();  // the whole response would have to be a copy
    }
    if (format_ != nullptr) {
      fit_constraints(table, own_rows(Split::kTraining), checker_);
    }
    return table;
  }

  void check_held_out_rows(const TableSpec& table) {
    std::shared_ptr<const TableRecords> file;
    if (!holds_out_examples(config_->validation)) {
      file = std::make_shared<const TableRecords>(validation_dataset(config_->dataset, config_->validation),
                                                  TableRecords::Reads::kOnce);
      require_table_columns(*file, table);
    }
    if (format_ != nullptr) {
      const VisitRows rows = file != nullptr ? rows_of_table(file, *format_) : own_rows(Split::kHeldOut);
      warn_of_forbidden(checker_.find_forbidden(as_decoded(table, config_->dataset), rows), "held-out rows");
    }
  }

 private:
  [[nodiscard]] VisitRows own_rows(Split split) const {
    return rows_of_table(table_records(config_->dataset), *format_, [this, split](const JsonView& record) {
      return trained_.contains(format_->hash_prompt(record).example) == (split == Split::kTraining);
    });
  }

  const FinetuneConfig* config_;
  Corpora corpora_;
  const Tokenizer* tokenizer_;
  std::shared_ptr<const TableFormat> format_;  // null if a recipe has its own
  DataLoaderOptions training_;
  std::set<std::uint64_t> trained_;
  AnswerChecker checker_;
};

void log_guessed_kinds(const DatasetConfig& dataset, const TableSpec& table) {
  std::vector<std::string> guessed;
  std::vector<std::string> setting = dataset.output_kinds;
  for (const auto& [name, rule] : table.rules) {
    if (rule.is_declared) {
      continue;
    }
    guessed.push_back(name);
    if (can_forgive(rule.kind)) {
      setting.push_back(fmt::format("{}={}", name, name_of(rule.kind)));
    }
  }
  if (guessed.empty()) {
    return;
  }
  std::string text =
      guessed.size() == table.rules.size() ? "these kinds" : fmt::format("the kinds of {}", fmt::join(guessed, ", "));
  text += " are guesses, so their cells must match literally";
  if (setting != dataset.output_kinds) {
    text += ". To let the scores of a kind lead, declare it: " + list_setting("dataset.output_kinds", setting);
  }
  log_info("{}", printable(text));
}

void advise_on_response_form(const FinetuneConfig& config, const TableSpec& table) {
  const TableSpec earlier = spec_of(config.dataset).earlier.table;
  if (table.outputs.size() > 1 && earlier.outputs.size() > 1 && earlier.writes_lines != table.writes_lines) {
    log_warning("the base has not learned dataset.response_form={}, so it will score lower here than in its own form",
                config.dataset.response_form);
  }
}

void mention_classifier(const FinetuneConfig& config, const TableSpec& table) {
  const bool is_first_round = spec_of(config.dataset).earlier.table.outputs.empty() && config.teacher().empty();
  if (is_first_round && !reads_pictures(config.dataset) && table.outputs.size() == 1 &&
      !table.outputs_of_kind(ColumnKind::kLabel).empty()) {
    log_info("for one column of labels, rhea classifier takes a fraction of the time, but may be less accurate");
  }
}

void check_labels(const DatasetConfig& dataset, const TableSpec& table) {
  const auto rows = table_records(dataset);
  if (!table.skips_empty_rows && dataset.empty_rows == "auto" && !table.rules.empty()) {
    reject_unlabelled_rows(*rows, table);
  }
  if (dataset.empty_rows != "answer" && table.outputs.size() > 1) {
    reject_unfinished_columns(*rows, table);
  }
  check_dirty_cells(*rows, table);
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
  SplitTable rows(config, dataset, tokenizer);
  const TableSpec table = resumed ? *resumed : rows.derive_from_training_rows();
  if (config.validation.enable) {
    rows.check_held_out_rows(table);
  }
  log_info("table schema: {}", printable(describe_table_spec(table)));
  log_guessed_kinds(config.dataset, table);
  for (const std::string& name : empty_inputs(*table_records(config.dataset), table)) {
    log_warning("the input column {:?} is empty in every row, so the model will not learn to read it", name);
  }
  if (!resumed) {
    check_labels(config.dataset, table);
    log_repeated_inputs(dataset.corpora);
    warn_of_unseen_labels(config, table);
  }
  if (!folder.start().resumes) {
    advise_on_response_form(config, table);
    mention_classifier(config, table);
  }
  folder.spec().data.table = table;
  const std::filesystem::path file = std::filesystem::path(config.job.dump_folder) / kTableSchemaName;
  const bool may_be_rejected = folder.start().resumes && std::filesystem::exists(file);  // Checkpointer::load() then replaces it
  if (folder.is_writer() && !may_be_rejected) {
    write_table_schema(config.job.dump_folder, table);
  }
}

void plan_refined_table(const FinetuneConfig& config, const RunFolder& folder, const Tokenizer& tokenizer) {
  std::optional<TableSpec>& table = folder.spec().data.table;
  if (!table || !refines_task(config.dataset)) {
    return;
  }
  AnswerChecker checker(tokenizer);
  fit_constraints(*table, std::bind_front(visit_refining_rows, config.dataset, *table), checker);
}

}  // namespace rhea
