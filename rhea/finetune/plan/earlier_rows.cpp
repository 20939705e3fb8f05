#include "rhea/finetune/plan/earlier_rows.h"

#include "rhea/config/spec/run_spec.h"
#include "rhea/core/failure.h"
#include "rhea/core/log.h"
#include "rhea/core/log_filter.h"
#include "rhea/core/storage.h"
#include "rhea/data/readers/split_records.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/survey.h"
#include "rhea/data/table/derive_schema.h"
#include "rhea/data/table/label_checks.h"
#include "rhea/data/table/predicted_sheet.h"
#include "rhea/data/table/row_key.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/data/table/table_example.h"
#include "rhea/data/table/table_records.h"
#include "rhea/train/run/held_out.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <map>

namespace rhea {
namespace {

// Returns nothing unless the column holds labels. Rare ones leave it open, and a set is open if it has too many.
std::vector<std::string> labels_of_open_column(const TableRecords& rows, TableSpec table, const OutputColumn& column) {
  const ColumnRule rule = table.rule(column.name);
  const bool is_set = rule.kind == ColumnKind::kSet;
  table.outputs = {column};
  if (!is_set && find_rare_labels(rows, table).empty()) {
    return {};
  }
  std::set<std::string> labels;
  rows.visit([&](const JsonView& record) {
    const std::string cell = plain_label(labelled_cells(record, labelled_columns(record, table.output_names())).front());
    labels.merge(is_set ? labels_of_cell(cell, rule.separator) : std::set{cell});
    return true;
  });
  labels.erase("");
  return {labels.begin(), labels.end()};
}

// Returns the earlier outputs that this round has too. Where the schema lists no labels, the earlier rows give them if they can.
TableSpec learned_labels(const DatasetConfig& own, const ParentModel& parent) {
  const DatasetSpec spec = spec_of(own);
  TableSpec table = spec.earlier.table;
  std::erase_if(table.outputs,
                [&spec](const OutputColumn& column) { return spec.table.value().find_output(column.name) == nullptr; });
  DatasetConfig earlier = own;
  earlier.path = spec.earlier.paths;
  earlier.subset = parent.dataset.subset;
  std::optional<TableRecords> rows;  // decoded for the first column that needs them
  for (OutputColumn& column : table.outputs) {
    const ColumnRule rule = table.rule(column.name);
    const bool may_hold_labels = rule.kind == ColumnKind::kSet || (rule.kind == ColumnKind::kExact && !column.is_slot);
    if (may_hold_labels && !earlier.path.empty() && column.values.empty() && rule.labels.empty()) {
      failure_of([&] {
        column.values = labels_of_open_column(rows ? *rows : rows.emplace(earlier, TableRecords::Reads::kOnce), table, column);
      });
    }
  }
  return table;
}

std::size_t count_unseen_labels(const DatasetConfig& dataset, const TableSpec& learned) {
  std::size_t count = 0;
  for (const OutputColumn& column : unseen_labels(*table_records(dataset), learned)) {
    count += column.values.size();
  }
  return count;
}

bool reads_whole_files(const DatasetConfig& dataset) {
  return (dataset.split.empty() || is_training_split(dataset.split)) && dataset.weights.empty() && !dataset.streaming;
}

// Returns the place of a new row whose inputs an earlier row has with other outputs; empty if there is none.
std::string find_correction(const DatasetConfig& earlier, const DatasetConfig& own) {
  const TableSpec table = spec_of(own).table.value();
  const std::vector<std::string> names = table.output_names();
  const auto outputs_of = [&names](const JsonView& record) {
    return labelled_cells(record, labelled_columns(record, names, true));
  };
  std::map<std::vector<std::string>, std::pair<std::vector<std::string>, std::string>> new_rows;
  table_records(own)->visit([&](const JsonView& record) {
    new_rows[table_cells(record, table.inputs)] = {outputs_of(record), record.file()};
    return true;
  });
  std::string place;
  table_records(earlier)->visit([&](const JsonView& record) {
    const auto found = new_rows.find(table_cells(record, table.inputs));
    const bool differs = found != new_rows.end() && found->second.first != outputs_of(record);
    place = differs ? found->second.second : "";
    return !differs;
  });
  return place;
}

// Returns the earlier files that are not given, and then the given ones.
std::vector<std::string> with_earlier_files(std::vector<std::string> earlier, const std::vector<std::string>& given) {
  std::erase_if(earlier,
                [&given](const std::string& path) { return std::ranges::any_of(given, std::bind_front(is_same_file, path)); });
  earlier.insert(earlier.end(), given.begin(), given.end());
  return earlier;
}

// A file that was saved again or corrected is still the model's, unlike one that is new or has other rows.
bool is_mostly_trained(const TableRecords& rows, std::size_t file, const DatasetConfig& dataset, const TrainedExamples& trained) {
  std::int64_t balance = 0;
  rows.visit_file(file, [&](const JsonView& record) {
    balance += std::ranges::binary_search(trained.hashes, hash_of_cells(record, dataset.inputs)) ? 1 : -1;
    return true;
  });
  return balance > 0;
}

// Returns the dataset with the earlier rounds' files. Throws Error unless those still hold what was trained on.
DatasetConfig with_earlier_rows(const FinetuneConfig& config, const ParentModel& parent, const TableSpec& learned) {
  const DatasetConfig& own = config.dataset;
  DatasetConfig both = own;
  both.path = with_earlier_files(spec_of(own).earlier.paths, own.path);
  both.subset = parent.dataset.subset;  // which applies to all workbooks
  DatasetConfig earlier = both;
  earlier.path.resize(both.path.size() - own.path.size());
  if (earlier.path.empty() || own.inputs != parent.dataset.inputs || !reads_whole_files(parent.dataset) ||
      (!own.subset.empty() && own.subset != both.subset)) {
    fail("its earlier rows cannot be added");
  }
  const auto run = find_saved_run(config.job, config.model.path);
  const auto began =
      std::filesystem::last_write_time(run != nullptr ? run->config.path : std::filesystem::path(config.model.path));
  const auto rows = table_records(earlier);
  const TrainedExamples trained = recorded_examples(config.model.path, *saved_runs_of(config.job)).value_or(TrainedExamples());
  for (std::size_t file = 0; file < rows->files().size(); ++file) {
    const std::filesystem::path& path = rows->files()[file].path;
    if (std::filesystem::last_write_time(path) > began &&
        (!is_mostly_trained(*rows, file, own, trained) || count_unseen_labels(both, learned) > 0)) {
      fail("{} is newer than the model, and does not hold what it was trained on", path.string());
    }
  }
  if (const std::string place = find_correction(earlier, own); !place.empty()) {
    fail("{} corrects one of its earlier rows, so correct that in its own file", place);
  }
  survey_dataset(both);
  if (current_spec(both) == nullptr || spec_of(both).table->output_names() != spec_of(own).table->output_names()) {
    fail("its earlier rows have other columns");
  }
  return both;
}

}  // namespace

void add_earlier_rows(FinetuneConfig& config, const KeyTable& keys, const ParentModel& parent) {
  const DatasetConfig& own = config.dataset;
  const bool wants_own_rows = keys.is_given("adapter.replay") && config.adapter.replay == 0;
  if (wants_own_rows || !is_table(own) || !spec_of(own).table || !reads_whole_files(own)) {
    return;
  }
  std::size_t unseen = 0;
  TableSpec learned;
  DatasetConfig both;
  const std::optional<std::string> obstacle = failure_of([&] {
    const LogFilter said_by_the_plan(LogFilter::Drops::kAll);
    learned = learned_labels(own, parent);
    unseen = count_unseen_labels(own, learned);
    both = unseen > 0 ? with_earlier_rows(config, parent, learned) : own;
  });
  if (unseen == 0) {
    return;
  }
  if (obstacle) {
    fail_usage(
        "the new rows lack {} of the labels that the model has learned, and {}. To keep them, name the earlier rows too, as in "
        "dataset.path=OLD,NEW. To train on the new rows alone, add adapter.replay=0",
        unseen, *obstacle);
  }
  if (const LogFilter said_by_the_plan(LogFilter::Drops::kAll); count_unseen_labels(both, learned) == unseen) {
    return;
  }
  log_info("the new rows lack labels that the model has learned, so it trains on {}. adapter.replay=0 takes the new rows alone",
           fmt::join(both.path, ", "));
  config.dataset = std::move(both);
}

void keep_earlier_rows(FinetuneConfig& config, const FinetuneConfig& saved) {
  const std::shared_ptr<const RunSpec> run = find_saved_run(config.job, config.job.dump_folder);
  if (run == nullptr || config.dataset.path.empty() || !config.checkpoint.exclude_from_loading.empty()) {
    return;
  }
  std::vector<std::string> both = with_earlier_files(run->data.earlier.paths, config.dataset.path);
  if (both.size() > config.dataset.path.size() && std::ranges::equal(both, saved.dataset.path, is_same_file)) {
    log_info("the run also trains on the earlier round's rows: {}", fmt::join(both, ", "));
    config.dataset.path = std::move(both);
    config.dataset.subset = config.dataset.subset.empty() ? saved.dataset.subset : config.dataset.subset;
  }
}

}  // namespace rhea
