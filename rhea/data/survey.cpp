#include "rhea/data/survey.h"

#include "rhea/core/failure.h"
#include "rhea/data/readers/passages.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/table/derive_schema.h"
#include "rhea/data/table/label_checks.h"
#include "rhea/data/table/refined_table.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/data/table/table_records.h"

#include <algorithm>

namespace rhea {
namespace {

PathRole role_of_path(const std::string& path, const DatasetLayout& layout) {
  if (std::ranges::count(layout.texts, path) > 0) {
    return PathRole::kText;
  }
  return std::ranges::count(layout.unmapped, path) > 0 ? PathRole::kUnmapped : PathRole::kUsual;
}

void decide_format(DatasetConfig& dataset) {
  DatasetSpec spec = spec_of(dataset);
  spec.forget_files();
  const DatasetLayout layout = resolve_dataset(dataset).layout;
  spec.format = data_format_named(layout.format.name);
  spec.format_description = layout.format.description;
  for (std::size_t i = 0; layout.is_mixed() && i < dataset.path.size(); ++i) {
    spec.roles.push_back(role_of_path(dataset.path[i], layout));
  }
  if (dataset.format != "text") {  // which leaves nothing to decide, and may be a stream
    spec.stamp = stamp_of(dataset);
  }
  set_spec(dataset, std::move(spec));
}

void decide_table(DatasetConfig& dataset) {
  DatasetSpec spec = spec_of(dataset);
  const TableSpec& earlier = spec.earlier.table;
  if (is_table(dataset)) {
    spec.earlier.table = match_earlier_outputs(dataset, earlier);
    set_spec(dataset, spec);
    TableSpec table = derive_table_spec(dataset);
    if (!earlier.outputs.empty() && earlier.inputs != table.inputs && !table.key.covers_history) {
      spec.knows_trained_examples = false;
    }
    spec.rare_labels = find_rare_labels(*table_records(dataset), table);
    spec.table = std::move(table);
  } else {
    spec.table = earlier.outputs.empty() ? std::nullopt : refined_table(dataset, earlier);
  }
  set_spec(dataset, std::move(spec));
}

void read_table_rows(DatasetConfig& dataset) {
  DatasetSpec spec = spec_of(dataset);
  spec.rows = std::make_shared<const TableRecords>(dataset, TableRecords::Reads::kOnce);
  set_spec(dataset, std::move(spec));
}

void survey_if_readable(DatasetConfig& dataset, bool with_table) {
  if (dataset.path.empty() || dataset.streaming) {
    return;
  }
  failure_of([&] {
    DatasetConfig surveyed = dataset;
    const bool is_known = current_spec(dataset) != nullptr;
    if (!is_known) {
      decide_format(surveyed);
    }
    if (with_table && is_table(dataset)) {
      read_table_rows(surveyed);
    }
    if (with_table && !is_known) {
      decide_table(surveyed);
    }
    dataset = std::move(surveyed);
  });
}

// Each path of a mixture is divided on its own.
std::vector<std::vector<std::string>> paths_of_corpora(const DatasetConfig& dataset) {
  if (dataset.weights.empty()) {
    return {dataset.path};
  }
  std::vector<std::vector<std::string>> corpora;
  for (const std::string& path : dataset.path) {
    corpora.push_back({path});
  }
  return corpora;
}

}  // namespace

void plan_passages(DatasetConfig& dataset, bool cuts_any_large_file) {
  DatasetSpec spec = spec_of(dataset);
  if (spec.is_resumed || spec.format != DataFormat::kText || !dataset.document_start.empty()) {
    return;
  }
  for (const std::vector<std::string>& paths : paths_of_corpora(dataset)) {
    const std::vector<SourceFile> files = dataset_files(dataset, paths);
    const std::uint64_t bytes = total_bytes(files);
    const auto is_large = [bytes](const SourceFile& file) { return needs_passages(file, bytes); };
    if ((files.size() == 1 || cuts_any_large_file) && std::ranges::any_of(files, is_large)) {
      spec.passage_bytes = std::max(spec.passage_bytes, choose_passage_bytes(bytes));  // smaller corpora get smaller ones
    }
  }
  set_spec(dataset, std::move(spec));
}

void survey_format(DatasetConfig& dataset) {
  if (dataset.format == "auto" && !is_table(dataset)) {
    survey_if_readable(dataset, /*with_table=*/false);
  }
}

void survey_rows(DatasetConfig& dataset) {
  survey_if_readable(dataset, /*with_table=*/false);
  if (const DatasetSpec* spec = current_spec(dataset); spec != nullptr && spec->rows == nullptr) {
    failure_of([&dataset] { read_table_rows(dataset); });
  }
}

void survey_dataset(DatasetConfig& dataset) {
  survey_if_readable(dataset, /*with_table=*/true);
}

}  // namespace rhea
