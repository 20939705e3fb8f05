#include "rhea/finetune/plan/parent_model.h"

#include "rhea/checkpoint/index.h"
#include "rhea/config/run_config.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/log_filter.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/table/file_columns.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/finetune/base_model.h"
#include "rhea/hub/hub.h"
#include "rhea/pretrained/described_model.h"
#include "rhea/pretrained/recorded_prompt.h"
#include "rhea/train/run/held_out.h"

#include <fmt/ranges.h>

namespace rhea {
namespace {

std::optional<ParentModel> parent_of_source(Pretrained source, const std::shared_ptr<SavedRuns>& runs) {
  if (source.weights == nullptr) {  // only the header of a model on the hub
    source.base = source.tokenizer;
    apply_provenance(read_provenance(source.tokenizer).value_or(Provenance()), source);
  }
  const Description description = with_description(source, runs).description;
  if (!description.is_finetune() && source.thinking.empty()) {
    return std::nullopt;
  }
  ParentModel parent{.dataset = description.dataset,
                     .split_by = holds_out_examples(description.validation) ? description.validation.split_by : "",
                     .records_examples = !checkpoint_behind(source.name, *runs).empty()};
  copy_prompt_settings(source, parent.dataset);
  if (source.chat_date.empty()) {
    parent.dataset.chat_date = DatasetConfig().chat_date;
  }
  return parent;
}

bool can_read_as(const DatasetConfig& inherited, const DatasetConfig& given, const ParentModel& parent) {
  try {
    resolve_dataset(inherited);  // rejects settings that do not go with these columns
    const std::optional<TableSpec> table = trained_table(parent.dataset);
    return table && is_table(inherited) ? has_table_columns(given, *table) : has_mapped_columns(inherited);
  } catch (const InputError&) {
    return false;
  }
}

}  // namespace

std::optional<ParentModel> read_parent_model(const std::string& name, const JobConfig& job) {
  if (name.empty()) {
    return std::nullopt;
  }
  const auto runs = saved_runs_of(job);
  if (looks_like_hub_name(name)) {
    return parent_of_source(open_model_header(name, /*needs_tokenizer=*/true, *runs), runs);
  }
  try {
    const LogFilter said_by_the_plan(LogFilter::Drops::kAll);
    return parent_of_source(open_pretrained(name, *runs), runs);
  } catch (const InputError&) {
    return std::nullopt;
  }
}

void inherit_columns(DatasetConfig& dataset, const KeyTable& keys, const ParentModel& parent) {
  const std::optional<DatasetConfig> inherited = with_parent_columns(dataset, keys, parent);
  if (!inherited || !can_read_as(*inherited, dataset, parent)) {
    return;
  }
  dataset = *inherited;
  if (is_table(dataset)) {
    log_info("using the model's columns: dataset.inputs={} dataset.outputs={}", fmt::join(dataset.inputs, ","),
             fmt::join(dataset.outputs, ","));
  } else {
    log_info("using the model's dataset.column_map and dataset.prompt_template");
  }
}

}  // namespace rhea
