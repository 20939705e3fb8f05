#include "rhea/eval/run_data.h"

#include "rhea/checkpoint/index.h"
#include "rhea/config/run_config.h"
#include "rhea/config/table_schema.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/storage.h"
#include "rhea/core/text.h"
#include "rhea/data/loader/split.h"
#include "rhea/data/loader/token_hash.h"
#include "rhea/data/loader/trained_examples.h"
#include "rhea/eval/matching/reference.h"
#include "rhea/train/build_dataset.h"
#include "rhea/train/builders/dataset.h"
#include "rhea/train/run/held_out.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <unordered_map>
#include <unordered_set>

namespace rhea {
namespace {

namespace fs = std::filesystem;

bool has_same_columns(const DatasetConfig& a, const DatasetConfig& b) {
  const auto outputs = [](const DatasetConfig& dataset) { return parse_table_schema(dataset.table_schema).output_names(); };
  return !a.table_schema.empty() && !b.table_schema.empty() && a.inputs == b.inputs &&
         std::ranges::is_permutation(outputs(a), outputs(b));
}

EvalConfig on_validation_set(EvalConfig config, const Description& data) {
  if (!data.validation.enable) {
    fail_usage("{} has no held-out examples, because it was trained with validation.enable=false. Name some with dataset.path",
               data.run.string());
  }
  const std::string cache_folder = config.dataset.cache_folder;
  const bool constrains_copies = config.dataset.constrain_copies && data.dataset.constrain_copies;
  config.dataset = validation_dataset(data.dataset, data.validation);
  config.dataset.constrain_copies = constrains_copies;
  config.dataset.cache_folder = cache_folder;
  if (holds_out_examples(data.validation)) {
    config.held_out = data.validation;
  }
  return config;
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

using Indices = std::unordered_set<std::int64_t>;

Indices held_out_indices(EvalConfig config, const ValidationConfig& validation, const BuildTask& build_task) {
  Indices indices;
  if (holds_out_examples(validation)) {
    config.held_out = validation;
    const Task task = build_task(config);
    for (std::int64_t i = 0; i < task.size; ++i) {
      indices.insert(task.example(i, kUnlimitedContext).index);
    }
  }
  return indices;
}

// Returns the text of what the run's config says it was trained on. With a record, examples that the file has gained since do not
// count.
std::optional<TrainedTexts> trained_texts(const fs::path& checkpoint, const std::optional<TrainedExamples>& record,
                                          std::int64_t vocab_size, const BuildTask& build_task, const std::string& cache_folder) {
  const Description data = describe_run(checkpoint);
  if (!is_small_and_local(data.dataset)) {
    return std::nullopt;
  }
  EvalConfig config;
  config.dataset = data.dataset;
  config.dataset.cache_folder = cache_folder;
  TrainedTexts texts(vocab_size);
  try {
    const Task all = build_task(config);
    const Indices held_out = record ? Indices() : held_out_indices(config, data.validation, build_task);
    for (std::int64_t i = 0; i < all.size; ++i) {
      const Example example = all.example(i, kUnlimitedContext);
      if (record ? std::ranges::binary_search(record->hashes, example.document_hash) : !held_out.contains(example.index)) {
        texts.add(example);
      }
    }
  } catch (const StorageError&) {
    throw;
  } catch (const Error&) {
    return std::nullopt;  // the files are no longer what the run read
  }
  return texts;
}

// Returns the held-out examples that the run did not score, because it had trained on their prompts before the data was edited.
std::set<std::uint64_t> with_trained_prompts(const fs::path& checkpoint, const TrainedExamples& record,
                                             const Tokenizer& tokenizer, const std::string& cache_folder) {
  Description run = describe_run(checkpoint);
  if (!holds_out_examples(run.validation)) {
    return {};
  }
  run.dataset.cache_folder = cache_folder;
  const Corpora corpora = build_dataset(run.dataset, tokenizer).corpora;
  DataLoaderOptions options;
  options.pairs = run.dataset.format.starts_with("preference");
  const auto options_of = [&](Split split) {
    return with_split(options, split, run.dataset, run.validation, corpora, tokenizer);
  };
  const TrainedExamples now = trained_examples("", corpora, options_of(Split::kTraining));
  return without_trained({corpora, options_of(Split::kHeldOut)}, record, now).options.excluded;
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
    return std::ranges::binary_search(record.hashes, hash_of_ids(ids, tokenizer.vocab_size()));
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
    if (trained.is_finetune() &&
        (trained.dataset.column_map != own.dataset.column_map || trained.dataset.inputs != own.dataset.inputs ||
         trained.dataset.prompt_template != own.dataset.prompt_template)) {
      log_warning("{} gets the prompts of {}, but was trained on others. For its own, set dataset.path", model, *first_run);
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
  }
  return configs;
}

DatasetConfig validation_dataset(DatasetConfig dataset, const ValidationConfig& validation) {
  if (holds_out_examples(validation)) {
    return dataset;
  }
  if (!validation.path.empty()) {
    dataset.path = {validation.path};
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
    if (fs::is_regular_file(path)) {
      bytes += fs::file_size(path);
    } else if (fs::is_directory(path)) {
      for (const fs::directory_entry& entry : fs::recursive_directory_iterator(path)) {
        bytes += entry.is_regular_file() ? entry.file_size() : 0;
      }
    } else {
      return false;
    }
  }
  return bytes <= kMaxBytes;
}

Task training_task(const Description& data, const BuildTask& build_task, const std::string& cache_folder, std::int64_t sample) {
  EvalConfig config;
  config.dataset = data.dataset;
  config.dataset.cache_folder = cache_folder;
  const Indices held_out = held_out_indices(config, data.validation, build_task);
  config.eval.max_examples = sample;
  Task all = build_task(config);
  std::vector<bool> is_held_out;
  for (std::int64_t i = 0; i < all.size; ++i) {
    is_held_out.push_back(held_out.contains(all.example(i, kUnlimitedContext).index));
  }
  return without_examples(std::move(all), is_held_out);
}

std::optional<std::vector<bool>> find_trained_examples(const fs::path& model, const Task& task, const Tokenizer& tokenizer,
                                                       const BuildTask& build_task, const std::string& cache_folder) {
  const fs::path checkpoint = checkpoint_behind(model);
  if (checkpoint.empty()) {
    return std::nullopt;
  }
  std::optional<TrainedExamples> record = read_trained_examples(checkpoint);
  if (record && record->hashes.empty()) {
    record.reset();
  }
  const auto texts = trained_texts(checkpoint, record, tokenizer.vocab_size(), build_task, cache_folder);
  if (!record && !texts) {
    return std::nullopt;
  }
  const auto edited =
      record && texts ? with_trained_prompts(checkpoint, *record, tokenizer, cache_folder) : std::set<std::uint64_t>();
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
