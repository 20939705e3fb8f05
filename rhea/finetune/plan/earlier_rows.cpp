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
#include "rhea/data/table/table_dataset.h"
#include "rhea/data/table/table_records.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

std::size_t count_unseen_labels(const DatasetConfig& dataset) {
  const DatasetSpec spec = spec_of(dataset);
  TableSpec earlier = spec.earlier.table;
  std::erase_if(earlier.outputs,
                [&spec](const OutputColumn& column) { return spec.table.value().find_output(column.name) == nullptr; });
  std::size_t count = 0;
  for (const OutputColumn& column : unseen_labels(*table_records(dataset), earlier)) {
    count += column.values.size();
  }
  return count;
}

bool reads_whole_files(const DatasetConfig& dataset) {
  return (dataset.split.empty() || is_training_split(dataset.split)) && dataset.weights.empty() && !dataset.streaming;
}

}  // namespace

std::vector<std::string> with_earlier_files(std::vector<std::string> earlier, const std::vector<std::string>& given) {
  std::erase_if(earlier,
                [&given](const std::string& path) { return std::ranges::any_of(given, std::bind_front(is_same_file, path)); });
  earlier.insert(earlier.end(), given.begin(), given.end());
  return earlier;
}

void add_earlier_rows(FinetuneConfig& config, const KeyTable& keys, const ParentModel& parent) {
  const DatasetConfig& own = config.dataset;
  const bool wants_own_rows = keys.is_given("adapter.replay") && config.adapter.replay == 0;
  const bool has_same_inputs = is_table(own) && own.inputs == parent.dataset.inputs && spec_of(own).table;
  const bool has_other_sheet = !own.subset.empty() && own.subset != parent.dataset.subset;
  if (wants_own_rows || !has_same_inputs || has_other_sheet || !reads_whole_files(own) || !reads_whole_files(parent.dataset)) {
    return;
  }
  DatasetConfig both = own;
  both.subset = parent.dataset.subset;  // which applies to all workbooks
  both.path = with_earlier_files(spec_of(own).earlier.paths, own.path);
  const auto is_there = [](const std::string& path) { return std::filesystem::exists(path); };
  bool regains_labels = false;
  failure_of([&] {  // the plan then warns of the labels
    const LogFilter said_by_the_plan(LogFilter::Drops::kAll);
    if (const std::size_t unseen = count_unseen_labels(own); unseen > 0 && std::ranges::all_of(both.path, is_there)) {
      survey_dataset(both);
      regains_labels = current_spec(both) != nullptr &&
                       spec_of(both).table->output_names() == spec_of(own).table->output_names() &&
                       count_unseen_labels(both) < unseen;
    }
  });
  if (regains_labels) {
    log_info("the new rows lack labels that the model has learned, so it trains on {}. adapter.replay=0 takes the new rows alone",
             fmt::join(both.path, ", "));
    config.dataset = std::move(both);
  }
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
