#include "cli/torch/inspect_step.h"

#include <rhea/checkpoint/reader.h>
#include <rhea/checkpoint/step_folders.h>
#include <rhea/config/finetune_config.h>
#include <rhea/config/pretrain_config.h>
#include <rhea/config/run_config.h>
#include <rhea/config/spec/earlier_runs.h>
#include <rhea/config/spec/run_spec.h>
#include <rhea/core/error.h>
#include <rhea/core/log_filter.h>
#include <rhea/core/printable.h>
#include <rhea/train/build.h>
#include <rhea/train/training_state.h>

#include <algorithm>
#include <ranges>

namespace rhea::cli {
namespace {

std::unique_ptr<TrainConfig> config_at_step(const RunSpec& spec, std::int64_t step) {
  std::unique_ptr<TrainConfig> config = std::make_unique<PretrainConfig>();
  if (!spec.settings.contains("model.flavor")) {
    config = std::make_unique<FinetuneConfig>();
  }
  read_saved_config(*config, spec);
  set_spec(config->dataset, spec.data);
  KeyTable keys;
  config->declare(keys);
  for (const RecordedChange& change : std::views::reverse(spec.changes)) {
    if (change.step >= step && !change.old_value.empty() && keys.has_key(change.name)) {
      apply_settings(keys, {{change.name, change.old_value}});
    }
  }
  return config;
}

// Returns the known positions in the order of their steps. Of a checkpoint and a start at the same step, the start is later.
std::vector<DataStart> known_positions(const RunSpec& spec, const std::filesystem::path& checkpoints) {
  std::vector<DataStart> known;
  for (const std::int64_t step : list_complete_steps(checkpoints)) {
    const std::filesystem::path checkpoint = checkpoints / step_folder_name(step);
    known.push_back({.step = step,
                     .global_batch_size = saved_batch_size(checkpoint),
                     .position = to_json(data_position_of(read_checkpoint_index(checkpoint).values_json))});
  }
  if (spec.data_starts.empty() && !known.empty()) {
    known.push_back({.global_batch_size = known.front().global_batch_size, .position = to_json(DataPosition())});
  }
  std::ranges::copy(spec.data_starts, std::back_inserter(known));
  std::ranges::stable_sort(known, {}, &DataStart::step);
  return known;
}

// A recipe may call begin_step() more than once in a step.
void require_one_batch_per_step(const DataStart& from, const DataStart& to) {
  const std::int64_t rows = data_position_from_json(to.position).rows - data_position_from_json(from.position).rows;
  if (rows != (to.step - from.step) * from.global_batch_size) {
    fail("between steps {} and {}, the run has not taken one batch in each step, so Rhea cannot tell which step had which data",
         from.step, to.step);
  }
}

DataStart position_before(const RunSpec& spec, const std::filesystem::path& checkpoints, std::int64_t step) {
  const std::vector<DataStart> known = known_positions(spec, checkpoints);
  const auto after = std::ranges::lower_bound(known, step, {}, &DataStart::step);
  if (after == known.begin() || (after - 1)->global_batch_size == 0) {
    fail("the run has not recorded where its data stood before step {}", step);
  }
  const bool has_own_rows = after != known.end() && std::ranges::count(spec.data_starts, after->step, &DataStart::step) == 0;
  if (has_own_rows) {
    require_one_batch_per_step(*(after - 1), *after);
  }
  DataStart start = *(after - 1);
  for (const DataStart& recorded : spec.data_starts) {
    start.is_unpacked = recorded.step < step ? recorded.is_unpacked : start.is_unpacked;
  }
  return start;
}

std::vector<Batch> read_step(DataLoader& loader, const DataStart& start, std::int64_t step) {
  if (start.is_unpacked) {
    loader.unpack();
  }
  loader.seek(data_position_from_json(start.position));
  loader.skip_microbatches(std::vector(static_cast<std::size_t>(start.global_batch_size), true));
  std::int64_t done = start.step;
  while (done + 1 < step && loader.next_step()) {
    ++done;
  }
  loader.skip_microbatches({});
  std::optional<std::vector<Batch>> batches = loader.next_step();
  if (!batches) {
    fail_usage("--step {}: the run's epochs are over after step {}", step, done);
  }
  return std::move(*batches);
}

std::string source_of(const Batch& row, const DataLoader& loader, const DatasetConfig& dataset) {
  if (row.examples.empty()) {
    return "padding";
  }
  const std::string path = dataset.weights.empty() ? "" : " of " + dataset.path.at(row.examples.front().corpus);
  if (loader.is_streaming()) {
    return "streamed documents" + path;  // whose numbers count only within a window
  }
  std::string text = row.examples.size() == 1 ? "document" : "documents";
  for (const ExampleRecord& example : row.examples) {
    text += fmt::format(" {}", example.document + 1);
  }
  return text + path;
}

}  // namespace

void print_step(const std::filesystem::path& run, std::int64_t step, const ShowOptions& options) {
  const std::filesystem::path folder = std::filesystem::exists(run / kConfigName) ? run : run / "replica-0";
  if (!std::filesystem::exists(folder / kConfigName) || !std::filesystem::exists(folder / "tokenizer")) {
    fail_usage("{}: expected the folder of a run on text, with config.toml and tokenizer/", run.string());
  }
  const RunSpec spec = read_run_spec(folder / kConfigName);
  const std::unique_ptr<TrainConfig> config = config_at_step(spec, step);
  const DataStart start = position_before(spec, folder / config->checkpoint.folder, step);
  config->training.local_batch_size = 1;
  config->training.global_batch_size = start.global_batch_size;
  const auto tokenizer = load_tokenizer(folder / "tokenizer");
  const LogFilter said_by_the_run(LogFilter::Drops::kAll);
  const std::string stream = data_position_from_json(start.position).stream;
  const auto loader = build_dataloader(*config, build_dataset(config->dataset, *tokenizer), *tokenizer, {}, stream);
  const std::vector<Batch> rows = read_step(*loader, start, step);
  const bool is_left_out = std::ranges::count(config->dataset.skip_steps, static_cast<double>(step)) > 0;
  fmt::print("step {}: {} sequences{}\n", step, rows.size(), is_left_out ? ", which dataset.skip_steps leaves out" : "");
  for (std::size_t i = 0; i < rows.size(); ++i) {
    fmt::print("\nsequence {}: {}\n{}", i, printable(source_of(rows[i], *loader, config->dataset)),
               show_row(*tokenizer, rows[i], 0, options));
  }
}

}  // namespace rhea::cli
