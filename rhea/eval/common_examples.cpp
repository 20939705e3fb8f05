#include "rhea/eval/common_examples.h"

#include "rhea/core/log.h"
#include "rhea/data/table/row_key.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/eval/example_records.h"
#include "rhea/eval/run_data.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

using ExampleRecords = std::vector<SourceRecord>;

std::uint64_t hash_of_record(SourceRecord record, std::span<const std::string> columns) {
  JsonParser parser;
  return record.json.empty() ? 0 : hash_of_cells(parser.parse(record.file, record.json), columns);
}

// Returns the inputs of any run that the files of all have.
std::vector<std::string> common_inputs(std::span<const DatasetConfig> datasets, const std::vector<ExampleRecords>& records) {
  std::vector<std::string> inputs;
  for (const DatasetConfig& dataset : datasets) {
    inputs.insert(inputs.end(), dataset.inputs.begin(), dataset.inputs.end());
  }
  for (const ExampleRecords& of_run : records) {
    std::erase_if(inputs, [&of_run](const std::string& input) {
      const auto lacks_it = [&input](const SourceRecord& record) { return hash_of_record(record, std::span(&input, 1)) == 0; };
      return std::ranges::all_of(of_run, lacks_it);
    });
  }
  return inputs;
}

// A corrected answer makes another example, and each copy of an example is one of its own.
std::vector<std::string> names_of_examples(const Task& task, const ExampleRecords& records, std::span<const std::string> inputs) {
  std::map<std::string, int> copies;
  std::vector<std::string> names;
  for (std::int64_t i = 0; i < task.size; ++i) {
    const Example example = task.example(i, kUnlimitedContext);
    const auto asked = inputs.empty() || records.empty() ? example.question : std::to_string(hash_of_record(records[i], inputs));
    const std::uint64_t text = task.kind == TaskKind::kText ? example.document_hash : 0;
    const std::string name = fmt::format("{} {:?} {} {}", asked, comparable_reference(example.reference), example.choices, text);
    names.push_back(fmt::format("{} {}", name, ++copies[name]));
  }
  return names;
}

void select_examples(Task& task, const std::vector<std::string>& own, const std::vector<std::string>& wanted, std::int64_t most) {
  std::map<std::string_view, std::int64_t> places;
  for (std::int64_t i = 0; i < task.size; ++i) {
    places.emplace(own[i], i);
  }
  std::vector<std::int64_t> kept = sample_indices(std::ssize(wanted), most);
  for (std::int64_t& index : kept) {
    index = places.at(wanted[index]);
  }
  task = with_examples(std::move(task), std::move(kept));
}

}  // namespace

bool have_own_splits(std::span<const EvalConfig> configs) {
  const EvalConfig& first = configs.front();
  return first.held_out && std::ranges::any_of(configs.subspan(1), [&first](const EvalConfig& other) {
           return is_table(first.dataset) || is_table(other.dataset) || !has_same_files(first.dataset, other.dataset);
         });
}

void keep_common_examples(std::vector<Candidate>& candidates, std::span<const DatasetConfig> datasets, std::int64_t most) {
  std::vector<ExampleRecords> records(candidates.size());
  for (std::size_t i = 0; i < candidates.size() && std::ranges::any_of(datasets, is_table); ++i) {
    records[i] = records_of_examples(candidates[i].task, datasets[i], *candidates[i].tokenizer);
  }
  const std::vector<std::string> inputs = common_inputs(datasets, records);
  std::vector<std::vector<std::string>> names(candidates.size());
  for (std::size_t i = 0; i < candidates.size(); ++i) {
    names[i] = names_of_examples(candidates[i].task, records[i], inputs.empty() ? datasets[i].inputs : inputs);
  }
  std::vector<std::string> common = names.front();
  for (std::size_t i = 1; i < candidates.size(); ++i) {
    const std::set<std::string> own(names[i].begin(), names[i].end());
    std::erase_if(common, [&own](const std::string& name) { return !own.contains(name); });
    if (common.empty()) {
      fail_usage(
          "{} and {} were validated on different data or on different columns, and share no held-out example. Name the examples "
          "for both with dataset.path",
          candidates.front().name, candidates[i].name);
    }
  }
  if (common.size() < names.front().size()) {
    log_info("{} of the {} held-out examples of {} were held out by all runs", common.size(), names.front().size(),
             candidates.front().name);
  }
  for (std::size_t i = 0; i < candidates.size(); ++i) {
    select_examples(candidates[i].task, names[i], common, most);
  }
}

}  // namespace rhea
