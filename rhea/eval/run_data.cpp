#include "rhea/eval/run_data.h"

#include "rhea/checkpoint/index.h"
#include "rhea/config/run_config.h"
#include "rhea/config/spec/table_spec.h"
#include "rhea/core/error.h"
#include "rhea/core/failure.h"
#include "rhea/core/files.h"
#include "rhea/core/text.h"
#include "rhea/data/loader/split.h"
#include "rhea/data/loader/token_hash.h"
#include "rhea/data/loader/trained_examples.h"
#include "rhea/data/readers/passages.h"
#include "rhea/data/sample_formats/template_variables.h"
#include "rhea/data/survey.h"
#include "rhea/data/table/file_columns.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/eval/matching/json_answer.h"
#include "rhea/eval/matching/reference.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/tokenizers/pictures/picture_tokens.h"
#include "rhea/train/builders/dataset.h"
#include "rhea/train/run/held_out.h"

#include <algorithm>
#include <array>
#include <unordered_map>
#include <unordered_set>

namespace rhea {
namespace {

namespace fs = std::filesystem;

bool has_same_columns(const DatasetConfig& a, const DatasetConfig& b) {
  const auto outputs = [](const DatasetConfig& dataset) { return parse_table_spec(dataset.table_schema).output_names(); };
  return !a.table_schema.empty() && !b.table_schema.empty() && a.inputs == b.inputs &&
         std::ranges::is_permutation(outputs(a), outputs(b));
}

// Tells whether a model would read the same records in its own way. All models read pairs alike.
bool has_other_prompts(const DatasetConfig& trained, DatasetConfig scored) {
  if (scored.format.starts_with("preference")) {
    return false;
  }
  if (has_prompt_template(trained) &&
      read_prompt_template(trained.prompt_template).hash() != read_prompt_template(scored.prompt_template).hash()) {
    return true;
  }
  const bool has_other_map = std::exchange(scored.column_map, trained.column_map) != trained.column_map;
  if (trained.inputs != scored.inputs && is_table(trained)) {
    if (const std::optional<TableSpec> table = trained_table(trained); table && has_table_columns(scored, *table)) {
      return true;
    }
  }
  return has_other_map && !trained.column_map.empty() && !is_table(trained) && has_mapped_columns(scored);
}

// Returns the size of the local files that are read for a path, a pattern or a sheet. Any other name may be on the hub, which is
// not asked.
std::optional<std::uintmax_t> bytes_of_path(const DatasetConfig& dataset, const std::string& path) {
  const std::size_t special = path.find_first_of("*?[{#");
  if (!fs::exists(path) &&
      (special == std::string::npos || !fs::is_directory((fs::current_path() / path.substr(0, special)).parent_path()))) {
    return std::nullopt;
  }
  std::uintmax_t bytes = 0;
  return failure_of([&] { bytes = total_bytes(dataset_files(dataset, {path})); }) ? std::nullopt : std::optional(bytes);
}

EvalConfig on_validation_set(EvalConfig config, const Description& data) {
  if (data.recipe == "classifier") {
    fail_usage("{0} has no held-out examples. Name some with dataset.path, or see its cross-validation: rhea report {0}",
               data.run.string());
  }
  if (!data.validation.enable) {
    fail_usage("{} has no held-out examples, because it was trained with validation.enable=false. Name some with dataset.path",
               data.run.string());
  }
  const DatasetConfig given = std::exchange(config.dataset, validation_dataset(data.dataset, data.validation));
  config.dataset.constrain_copies = given.constrain_copies && data.dataset.constrain_copies;
  config.dataset.cache_folder = given.cache_folder;
  config.dataset.picture_folder = given.picture_folder.empty() ? data.dataset.picture_folder : given.picture_folder;
  if (holds_out_examples(data.validation)) {
    config.held_out = data.validation;
  }
  return config;
}

void leave_out_leaked_records(DatasetConfig& dataset, const std::vector<Description>& models) {
  DatasetSpec spec = spec_of(dataset);
  for (const Description& model : models) {
    std::ranges::copy(spec_of(model.dataset).leaked_records, std::back_inserter(spec.unscored_records));
  }
  set_spec(dataset, std::move(spec));
}

// The text of training examples, which recognizes them under other templates too.
class TrainedTexts {
 public:
  explicit TrainedTexts(std::int64_t vocab_size) : vocab_size_(vocab_size) {}

  void add(const Example& example) {
    const std::string question(trimmed(example.question));
    const std::uint64_t prompt = hash_of_ids(example.prompt, vocab_size_);
    by_answer_[answer_of(example)][question].insert(prompt);
    prompts_by_question_[question].insert(prompt);
  }

  [[nodiscard]] bool contains(const Example& example) const {
    const auto questions = by_answer_.find(answer_of(example));
    if (questions == by_answer_.end()) {
      return false;
    }
    const bool is_from_templates = example.document_hash == 0;  // which add to the question
    if (const auto same = questions->second.find(std::string(trimmed(example.question))); same != questions->second.end()) {
      return is_whole_prompt(same->first) || same->second.contains(hash_of_ids(example.prompt, vocab_size_));
    }
    return is_from_templates && std::ranges::any_of(questions->second, [&](const auto& trained) {
             return is_whole_prompt(trained.first) && example.question.find(trained.first) != std::string::npos;
           });
  }

 private:
  using Hashes = std::unordered_set<std::uint64_t>;

  static std::string answer_of(const Example& example) {
    const std::vector<std::string> listed = listed_answers(example.reference);
    return fmt::format("{} {}", example.bytes, listed.empty() ? trimmed(example.reference) : listed.front());
  }

  // A last message such as "Urgent?" does not identify an example whose subject is in earlier messages.
  [[nodiscard]] bool is_whole_prompt(const std::string& question) const {
    return !question.empty() && prompts_by_question_.at(question).size() == 1;
  }

  std::int64_t vocab_size_;
  std::unordered_map<std::string, std::unordered_map<std::string, Hashes>> by_answer_;
  std::unordered_map<std::string, Hashes> prompts_by_question_;
};

// With a record, examples that the file has gained since the training do not count.
std::optional<TrainedTexts> trained_texts(const RunExamples& data, const std::optional<TrainedExamples>& record,
                                          std::int64_t vocab_size) {
  TrainedTexts texts(vocab_size);
  try {
    for (std::int64_t i = 0; i < data.all.size; ++i) {
      const Example example = data.all.example(i, kUnlimitedContext);
      if (record ? std::ranges::binary_search(record->hashes, example.document_hash) : !data.is_held_out(example)) {
        texts.add(example);
      }
    }
  } catch (const InputError&) {
    return std::nullopt;  // an example has no response
  }
  return texts;
}

DataLoaderOptions options_of_split(const RunExamples& data, Split split, const Tokenizer& tokenizer) {
  const TaskOrigin& origin = *data.all.origin;
  DataLoaderOptions options;
  options.pairs = origin.dataset.format.starts_with("preference");
  return with_split(options, split, origin.dataset, data.validation, origin.corpora, tokenizer);
}

// Returns the examples that only an earlier round, or the run before its data was edited, has trained on: those of the task
// under any system prompt, and the run's held-out ones with any response.
std::set<std::uint64_t> trained_only_earlier(const RunExamples& data, const TrainedExamples& record, const Task& task,
                                             const Tokenizer& tokenizer) {
  const Corpora& corpora = data.all.origin->corpora;
  const TrainedExamples now = trained_examples("", corpora, options_of_split(data, Split::kTraining, tokenizer));
  std::set<std::uint64_t> trained =
      trained_documents({task.origin != nullptr ? task.origin->corpora : Corpora(), {}}, record, now);
  if (holds_out_examples(data.validation)) {
    trained.merge(without_trained({corpora, options_of_split(data, Split::kHeldOut, tokenizer)}, record, now).options.excluded);
  }
  return trained;
}

// A picture that was saved again is another one, and may have moved to the other side of the split.
bool has_changed_pictures(const RunExamples& data, const TrainedExamples& record, const Task& task) {
  const DatasetConfig& trained = data.all.origin->dataset;
  if (!reads_pictures(trained) || task.origin == nullptr || task.origin->dataset.path != trained.path) {
    return false;
  }
  std::set<std::uint64_t> missing(record.hashes.begin(), record.hashes.end());
  for (std::int64_t i = 0; i < data.all.size; ++i) {
    missing.erase(data.all.example(i, kUnlimitedContext).document_hash);
  }
  return !missing.empty();
}

// The record has the passages of such files, which are no examples of the task.
bool is_cut_in_training_only(const Task& task, const Task& trained) {
  if (task.origin == nullptr) {
    return false;
  }
  const DatasetConfig& scored = task.origin->dataset;
  const DatasetConfig& of_run = trained.origin->dataset;
  return spec_of(of_run).passage_bytes > 0 && spec_of(scored).passage_bytes == 0 && has_same_files(scored, of_run);
}

// The texts of a mixture are stored, and so recorded, with the BOS and EOS that the run chose.
bool has_framed_text(const TrainedExamples& record, const Example& text, const Tokenizer& tokenizer) {
  if (text.scored.size() != 1) {
    return false;
  }
  std::vector<std::int32_t> framed = text.scored.front().tokens;  // begins with BOS or EOS
  framed.push_back(tokenizer.eos_id().value_or(0));
  const std::span<const std::int32_t> all = framed;
  const std::array framings = {all, all.subspan(1), all.first(all.size() - 1)};
  return std::ranges::any_of(framings, [&](std::span<const std::int32_t> ids) {
    return std::ranges::binary_search(record.hashes, hash_of_ids(ids, end_of_ids(tokenizer)));
  });
}

}  // namespace

std::vector<EvalConfig> on_validation_sets(const EvalConfig& config, const std::vector<Description>& descriptions) {
  const std::vector<std::string>& models = config.eval.models;
  const auto is_run = [](const std::string& model) { return run_folder_of(fs::path(model) / kConfigName).has_value(); };
  auto first_run = std::ranges::find_if(models, is_run);
  if (first_run == models.end()) {
    first_run = std::ranges::find_if(models, [](const std::string& model) { return !run_of_model(model).empty(); });
  }
  if (first_run == models.end()) {
    fail_usage("{} is not in the folder of its run, which knows the held-out examples", models.front());
  }
  const EvalConfig first = on_validation_set(config, descriptions[first_run - models.begin()]);
  std::vector<EvalConfig> configs;
  for (const std::string& model : models) {
    const Description& trained = descriptions[configs.size()];
    EvalConfig& own = configs.emplace_back(is_run(model) ? on_validation_set(config, trained) : first);
    if (own.held_out.has_value() != first.held_out.has_value() ||
        (!own.held_out && !has_same_files(own.dataset, first.dataset))) {
      fail_usage("{} and {} were validated on different data. Name the examples for both with dataset.path", *first_run, model);
    }
    if (trained.is_finetune() && !is_run(model) && has_other_prompts(trained.dataset, own.dataset)) {
      fail_usage("{} makes other prompts of this data than {}. Name the examples for both with dataset.path", model, *first_run);
    }
    if (has_same_columns(trained.dataset, own.dataset)) {
      TableSpec table = parse_table_spec(trained.dataset.table_schema);
      table.key = parse_table_spec(own.dataset.table_schema).key;  // which decides the split
      own.dataset.table_schema = table_spec_json(table);
      own.dataset.constrain_copies = config.dataset.constrain_copies && trained.dataset.constrain_copies;
    }
    if (!is_table(own.dataset) && has_same_files(own.dataset, first.dataset)) {
      own.held_out = first.held_out;  // examples that another run was trained on are left out later
    }
    leave_out_leaked_records(own.dataset, descriptions);
  }
  return configs;
}

DatasetConfig validation_dataset(DatasetConfig dataset, const ValidationConfig& validation) {
  if (holds_out_examples(validation)) {
    return dataset;
  }
  if (!validation.path.empty()) {
    dataset.path = validation.path;
  }
  if (const DatasetSpec spec = spec_of(dataset); dataset.format == "auto" && spec.roles.empty()) {
    dataset.format = name_of(spec.format);  // the run reads it like its training data
  }
  dataset.weights.clear();
  dataset.weight_column.clear();  // validation is unweighted
  dataset.split = validation.split;
  return dataset;
}

bool is_small_and_local(const DatasetConfig& dataset) {
  constexpr std::uintmax_t kMaxBytes = 32 << 20;
  std::uintmax_t bytes = 0;
  for (const std::string& path : dataset.path) {
    const std::optional<std::uintmax_t> size = fs::is_regular_file(path) ? fs::file_size(path) : bytes_of_path(dataset, path);
    if (!size) {
      return false;
    }
    bytes += *size;
  }
  return bytes <= kMaxBytes;
}

void keep_table_rows(DatasetConfig& trained) {
  if (!is_table(trained) || trained.path.empty() || !is_small_and_local(trained)) {
    return;
  }
  failure_of([&] {  // whoever needs the files reports it
    if (const DatasetSpec* spec = current_spec(trained); spec != nullptr && spec->rows == nullptr) {
      survey_dataset(trained);
    }
  });
}

Task RunExamples::trained(std::int64_t sample) const {
  std::vector<std::int64_t> kept = sample_indices(all.size, sample);
  std::erase_if(kept, [this](std::int64_t i) { return is_held_out(all.example(i, kUnlimitedContext)); });
  return with_examples(all, std::move(kept));
}

RunExamples read_training_data(const DescribedModel& model, const Tokenizer& tokenizer, const std::string& cache_folder) {
  EvalConfig config;
  config.dataset = model.description.dataset;
  config.dataset.cache_folder = cache_folder;
  RunExamples data{.all = build_task(config, model.source, tokenizer), .validation = model.description.validation};
  if (!holds_out_examples(data.validation)) {
    return data;
  }
  const DataLoaderOptions options = options_of_split(data, Split::kHeldOut, tokenizer);
  visit_examples_of_split(data.all.origin->corpora, options, [&](const TokenCorpus& corpus, std::int64_t document) {
    data.held_out.emplace(options.pairs ? document / 2 : document, document_hash(corpus, document));
  });
  return data;
}

std::shared_ptr<const RunExamples> find_training_data(const DescribedModel& model, const Tokenizer& tokenizer,
                                                      const std::string& cache_folder) {
  std::shared_ptr<const RunExamples> data;
  if (!model.description.run.empty() && is_small_and_local(model.description.dataset)) {
    failure_of([&] { data = std::make_shared<const RunExamples>(read_training_data(model, tokenizer, cache_folder)); });
  }
  return data;
}

std::optional<std::vector<bool>> find_trained_examples(const DescribedModel& model, const RunExamples* data, const Task& task,
                                                       const Tokenizer& tokenizer) {
  std::optional<TrainedExamples> record = recorded_examples(model.source.name, *model.runs);
  if (!record && checkpoint_behind(model.source.name, *model.runs).empty()) {
    return std::nullopt;
  }
  if (data != nullptr && is_cut_in_training_only(task, data->all)) {
    return std::vector<bool>(task.size, true);
  }
  if (record && record->hashes.empty()) {
    record.reset();
  }
  const auto texts = data != nullptr ? trained_texts(*data, record, end_of_ids(tokenizer)) : std::nullopt;
  if ((!record && !texts) || (record && texts && has_changed_pictures(*data, *record, task))) {
    return std::nullopt;
  }
  const auto edited = record && texts ? trained_only_earlier(*data, *record, task, tokenizer) : std::set<std::uint64_t>();
  std::vector<bool> is_trained;
  for (std::int64_t i = 0; i < task.size; ++i) {
    const Example example = task.example(i, kUnlimitedContext);
    const bool has_same_tokens = record && std::ranges::binary_search(record->hashes, example.document_hash);
    const bool is_mixed_in = record && task.kind == TaskKind::kText && has_framed_text(*record, example, tokenizer);
    is_trained.push_back(has_same_tokens || is_mixed_in || edited.contains(example.document_hash) ||
                         (texts && texts->contains(example)));
  }
  return is_trained;
}

std::string comparable_reference(const std::string& reference) {
  const std::optional<JsonAnswer> cells = read_json_cells(reference);
  return cells ? cells->canonical : reference;
}

void grade_like(Task& task, const Task& scored) {
  if (!has_responses(task)) {
    return;
  }
  const TableTask* table = scored.table.get();
  if (table != nullptr && task.table != nullptr &&
      std::ranges::is_permutation(task.table->table.output_names(), table->table.output_names())) {
    own_copy(task.table).table.rules = table->table.rules;
  }
  if (!task.constrain) {
    task.kind = scored.kind;
    task.labels.insert(scored.labels.begin(), scored.labels.end());
  }
}

void allow_trained_labels(Task& task, const Task& training) {
  for (const auto& [label, tokens] : training.labels) {
    if (task.kind == TaskKind::kLabels && !tokens.empty()) {
      task.labels.try_emplace(label, tokens);
    }
  }
}

std::vector<bool> find_documents(const Task& task, const std::set<std::uint64_t>& documents) {
  std::vector<bool> found(task.size);
  for (std::int64_t i = 0; i < task.size && !documents.empty(); ++i) {
    found[i] = documents.contains(task.example(i, kUnlimitedContext).document_hash);
  }
  return found;
}

Task without_examples(Task task, const std::vector<bool>& is_left_out) {
  std::vector<std::int64_t> kept;
  for (std::int64_t i = 0; i < task.size; ++i) {
    if (!is_left_out.at(i)) {
      kept.push_back(i);
    }
  }
  return with_examples(std::move(task), std::move(kept));
}

Task with_examples(Task task, std::vector<std::int64_t> kept) {
  task.size = std::ssize(kept);
  task.example = [kept = std::move(kept), all = std::move(task.example)](std::int64_t i, std::int64_t context) {
    return all(kept[i], context);
  };
  return task;
}

bool has_same_files(const DatasetConfig& a, const DatasetConfig& b) {
  if (a.path == b.path && a.split == b.split && a.subset == b.subset) {
    return true;
  }
  const auto is_same = [](const SourceFile& x, const SourceFile& y) {
    return x.sheet == y.sheet && std::ranges::equal(MappedFile(x.path).bytes(), MappedFile(y.path).bytes());
  };
  return std::ranges::equal(dataset_files(a, a.path), dataset_files(b, b.path), is_same);
}

}  // namespace rhea
