#include "rhea/eval/candidates.h"

#include "rhea/config/recipes/predict_config.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/log_details.h"
#include "rhea/core/log_filter.h"
#include "rhea/core/permissions.h"
#include "rhea/core/process/outcome.h"
#include "rhea/data/loader/leaked_examples.h"
#include "rhea/data/loader/trained_examples.h"
#include "rhea/data/pictures/picture_datasets.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/split_column.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/data/table/table_format.h"
#include "rhea/eval/common_examples.h"
#include "rhea/eval/comparison/start_model.h"
#include "rhea/eval/constraints/forbidden_answers.h"
#include "rhea/eval/hosted/hosted_candidate.h"
#include "rhea/eval/pictures/picture_choice.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/run_settings.h"
#include "rhea/eval/scores/teacher_kl.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/eval/table_lines.h"
#include "rhea/eval/tasks/overlap.h"
#include "rhea/metrics/own_scores.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/pretrained/pictures/model_encoder.h"
#include "rhea/pretrained/vocabulary/grow_vocabulary.h"
#include "rhea/tokenizers/pictures/picture_tokens.h"
#include "rhea/train/build_dataset.h"
#include "rhea/train/run/held_out.h"
#include "rhea/train/run/protect_inputs.h"
#include "rhea/vision/unseen_pictures.h"

#include <algorithm>

namespace rhea {
namespace {

namespace fs = std::filesystem;

const DescribedModel& model_of(const Candidate& candidate) {
  return *candidate.task.origin->model;
}

std::optional<std::vector<bool>> trained_examples_of(const Candidate& candidate) {
  return find_trained_examples(model_of(candidate), candidate.task.origin->training.get(), candidate.task, *candidate.tokenizer);
}

// Finds the rows of a table also under other columns, and in the training of the model's ancestors. Finds the exchanges of
// chats also in the history of a training record.
std::vector<bool> find_trained_rows(const Task& task, const TrainedExamples& record) {
  const TaskOrigin& origin = *task.origin;
  if (record.hashes.empty() || task.kind == TaskKind::kText || origin.corpora.empty()) {
    return std::vector<bool>(task.size);
  }
  std::set<std::uint64_t> trained;
  if (is_table(origin.dataset)) {
    trained = trained_documents({.corpora = origin.corpora, .options = {}}, record, {});
  } else if (origin.training != nullptr) {
    trained = leaked_documents(origin.corpora, origin.training->all.origin->corpora, record);
  }
  return find_documents(task, trained);
}

// A folder may hold a test split beside the files that the run read.
bool names_training_file(const DatasetConfig& scored, const DatasetConfig& trained) {
  const std::string& named = scored.path.front();
  const auto is_named = [&named](const SourceFile& file) { return lies_within(file.path, named); };
  const auto has_named_file = [&](const std::string& path) {
    bool has_it = lies_within(named, path);
    if (has_it) {
      failure_of([&] { has_it = std::ranges::any_of(dataset_files(trained, {path}), is_named); });
    }
    return has_it;
  };
  return scored.split == trained.split && std::ranges::any_of(trained.path, has_named_file);
}

void add_marks(const std::vector<bool>& more, std::vector<bool>& marks) {
  std::transform(marks.begin(), marks.end(), more.begin(), marks.begin(), std::logical_or<>());
}

std::vector<bool> find_seen_examples(const Candidate& candidate, const DatasetConfig& scored) {
  const Task& task = candidate.task;
  const TrainedExamples record = recorded_examples(candidate.name, *model_of(candidate).runs).value_or(TrainedExamples());
  std::vector<bool> marks = find_trained_rows(task, record);
  if (const auto same = trained_examples_of(candidate)) {
    add_marks(*same, marks);
  }
  // As multiple choice, a trained row has other tokens and another answer.
  const bool knows_examples = !record.hashes.empty() && task.kind != TaskKind::kMultipleChoice;
  if (!knows_examples && std::ranges::count(marks, true) == 0 &&
      names_training_file(scored, model_of(candidate).description.dataset)) {
    marks.flip();
  }
  if (is_task_of_classifier(task)) {
    mark_rows_of_prompt(task.origin->training != nullptr ? task.origin->training->all : task, task, marks);
  }
  return marks;
}

// Another of the runs may have trained on what one has held out.
std::vector<bool> find_trained_held_out(const Candidate& candidate) {
  const std::optional<std::vector<bool>> marks = trained_examples_of(candidate);
  if (!marks && model_of(candidate).description.is_finetune()) {
    log_warning("not checked: whether {} was trained on these examples, because it has no record of its own", candidate.name);
  }
  if (!spec_of(model_of(candidate).description.dataset).knows_trained_examples) {
    log_warning("{}: {}", candidate.name, kUncheckedHeldOut);
  }
  return marks.value_or(std::vector<bool>(candidate.task.size));
}

// If no example of a named file would be left, all are scored as training data.
void drop_trained_examples(std::vector<Candidate>& candidates, const EvalConfig& config) {
  std::vector<bool> is_trained(candidates.front().task.size);
  for (const Candidate& candidate : candidates) {
    add_marks(config.held_out ? find_trained_held_out(candidate) : find_seen_examples(candidate, config.dataset), is_trained);
  }
  const auto count = std::ranges::count(is_trained, true);
  const bool is_all = count == std::ssize(is_trained);
  if (config.held_out && is_all) {
    fail_usage("these runs have no held-out example in common that none was trained on. Name some with dataset.path");
  }
  if (count == 0) {
    return;
  }
  if (config.held_out) {
    log_info("{} of {} held-out examples are left out, because one of the runs was trained on them", count, is_trained.size());
  } else {
    warn_about("overlap", "{} was trained on {} of these {} examples, so they are {}",
               candidates.size() == 1 ? candidates.front().name : "one of the models", count, is_trained.size(),
               is_all ? "scored as training data, without a verdict" : "left out");
  }
  for (Candidate& candidate : candidates) {
    if (is_all) {
      own_copy(candidate.task.origin).is_training_data = true;
    } else {
      candidate.task = without_examples(std::move(candidate.task), is_trained);
    }
  }
}

// A classifier neither learns nor predicts a row that exceeds its context.
void drop_long_rows(std::vector<Candidate>& candidates, const EvalSection& eval) {
  constexpr std::int64_t kLabelTokens = 2;  // with the end token
  std::vector<bool> is_long(candidates.front().task.size);
  for (const Candidate& candidate : candidates) {
    if (!is_task_of_classifier(candidate.task) || !model_of(candidate).description.is_finetune()) {
      continue;
    }
    const std::int64_t context = eval.context > 0 ? eval.context : build_model(candidate.source)->shape().max_seq_len;
    for (std::int64_t i = 0; i < candidate.task.size; ++i) {
      is_long[i] = is_long[i] || std::ssize(candidate.task.example(i, kUnlimitedContext).prompt) + kLabelTokens > context;
    }
  }
  const auto count = std::ranges::count(is_long, true);
  if (count == 0) {
    return;
  }
  if (count == std::ssize(is_long)) {
    fail_usage("all {} rows exceed the classifier's context. Shorten them", count);
  }
  log_warning("{} of {} rows are left out, because they exceed the classifier's context", count, is_long.size());
  for (Candidate& candidate : candidates) {
    candidate.task = without_examples(std::move(candidate.task), is_long);
  }
}

void require_same_references(const Candidate& a, const Candidate& b, std::string_view difference) {
  for (std::int64_t i = 0; i < a.task.size; ++i) {
    if (comparable_reference(a.task.example(i, kUnlimitedContext).reference) !=
        comparable_reference(b.task.example(i, kUnlimitedContext).reference)) {
      fail_usage("{} and {} were trained {} evaluate them separately", a.name, b.name, difference);
    }
  }
}

// A split by prompt may depend on the templates.
void require_same_split(const Candidate& a, const Candidate& b) {
  constexpr std::int64_t kContext = 1024;
  for (std::int64_t i = 0; i < a.task.size; ++i) {
    if (a.task.example(i, kContext).index != b.task.example(i, kContext).index) {
      fail_usage("{} and {} hold out different examples. Name some for both with dataset.path", a.name, b.name);
    }
  }
}

void warn_of_unscored_texts(const EvalConfig& config, const Task& task) {
  if (has_responses(task) && !has_task_templates(config) && mixes_chats_and_text(config.dataset)) {
    log_warning("only the chats of this mixture are scored. To score its plain text, name that alone in dataset.path");
  }
}

void require_scoring_of_pictures(const EvalConfig& config, const Candidate& candidate, const Description& trained) {
  const bool can_see = open_image_encoder(candidate.source) != nullptr;
  if (can_see) {
    find_unseen_picture(config.dataset, can_see)
        .report(may_need_pictures(trained), "To score the text alone, add dataset.read_pictures=false");
  }
  if (!reads_pictures(config.dataset) || has_task_templates(config) || !refers_to_pictures(config.dataset)) {
    return;
  }
  if (!can_see) {
    fail_usage("{}: {}", candidate.name, kSeesNoPictures);
  }
  if (resolve_format(config.dataset).format != "chat" || !config.eval.judge.empty() || !config.eval.teacher.empty()) {
    fail_usage(
        "pictures are scored only in chats and in tables with dataset.inputs and dataset.outputs, and without a judge or a "
        "teacher");
  }
}

Candidate build_candidate(const std::string& name, const DescribedModel& model, const EvalConfig& config) {
  const Pretrained& source = model.source;
  Candidate candidate{.name = name, .source = source};
  require_scoring_of_pictures(config, candidate, model.description);
  candidate.tokenizer = load_tokenizer(source.tokenizer);
  candidate.task = build_task(config, source, *candidate.tokenizer);
  if (!config.dataset.output_kinds.empty()) {
    declare_column_kinds(candidate.task, config.eval, config.dataset);
  }
  if (const auto table = trained_table(config.dataset); table && is_table(config.dataset)) {
    warn_of_forbidden_rows(config.dataset, *table, *candidate.tokenizer);
  }
  TaskOrigin& origin = own_copy(candidate.task.origin, {.dataset = config.dataset});
  origin.model = model;
  origin.training = find_training_data(model, *candidate.tokenizer, config.dataset.cache_folder);
  if (origin.training != nullptr && (candidate.task.constrain || spec_of(model.description.dataset).answer_kind == "labels")) {
    allow_trained_labels(candidate.task, origin.training->all);
  }
  return candidate;
}

void add_start(std::vector<Candidate>& candidates, EvalConfig config, const DatasetConfig& given) {
  config.dataset = given;
  const Candidate& tuned = candidates.front();
  const Comparison comparison = load_comparison(model_of(tuned));
  if (const std::optional<DescribedModel> start = open_start(model_of(tuned), comparison)) {
    const bool has_teacher = !config.eval.teacher.empty() || !comparison.teacher.empty();
    candidates.insert(candidates.begin(),
                      start_candidate(*start, {model_of(tuned), *tuned.tokenizer, tuned.task, config, has_teacher}));
  }
}

EvalConfig with_picture_reader(EvalConfig config, std::span<const DescribedModel> models) {
  if (shows_pictures_to(models, config.dataset)) {
    set_has_pictures(config.dataset, true);
  }
  return config;
}

// Where a table has no limit of its own, only the models that were trained on it get predict's. Others would use all of it.
void limit_rows_as_predict(Candidate& candidate, const EvalSection& eval) {
  const DatasetConfig& trained = model_of(candidate).description.dataset;
  if (eval.max_new_tokens == 0 && candidate.task.table && has_responses(candidate.task) && trained_table(trained)) {
    set_row_limits(candidate.task, RowDecoder::of_model(trained).with_schema(eval.schema), PredictConfig().max_new_tokens);
  }
}

// A declaration of any model replaces a guess.
void adopt_declared_rules(std::map<std::string, ColumnRule>& rules, std::span<const Candidate> candidates) {
  for (const Candidate& candidate : candidates) {
    const TableTask* own = candidate.task.table.get();
    for (auto& [name, rule] : rules) {
      if (own != nullptr && !rule.is_declared && own->table.rule(name).is_declared) {
        rule = own->table.rule(name);
      }
    }
  }
}

// Each table model decodes by its own description, but all are scored by the same kinds.
void share_column_kinds(std::vector<Candidate>& candidates) {
  const auto has_kinds = [](const Candidate& each) { return each.task.table && !each.task.table->table.rules.empty(); };
  const auto first = std::ranges::find_if(candidates, has_kinds);
  if (first == candidates.end()) {
    return;
  }
  Task scored = first->task;
  adopt_declared_rules(own_copy(scored.table).table.rules, candidates);
  for (Candidate& candidate : candidates) {
    grade_like(candidate.task, scored);
  }
}

void require_same_kind(const Candidate& a, const Candidate& b) {
  if (a.task.size != b.task.size || a.task.kind != b.task.kind) {
    fail_usage(
        "with their chat templates, {} has {} usable examples of kind {}, and {} has {} of kind {}. Evaluate them separately",
        a.name, a.task.size, name_of(a.task.kind), b.name, b.task.size, name_of(b.task.kind));
  }
}

// A fine-tune knows only one form of a response.
bool has_learned_other_form(const Description& trained, const Task& task) {
  if (!trained.is_finetune()) {
    return false;
  }
  const std::optional<TableSpec> table = trained_table(trained.dataset);
  const bool writes_lines = table && table->writes_lines;
  return writes_lines != (table_of_lines(task) != nullptr);
}

// All models read pairs alike.
void require_own_form_of_pairs(const Candidate& candidate) {
  if (candidate.task.kind == TaskKind::kPreference && has_learned_other_form(model_of(candidate).description, candidate.task)) {
    fail_usage(
        "{} has another dataset.response_form than the other models, so they cannot read the same pairs. Evaluate them "
        "separately",
        candidate.name);
  }
}

void require_same_answers(const Candidate& a, const Candidate& b, const DatasetConfig& of_a, const DatasetConfig& of_b) {
  if (of_a.outputs != of_b.outputs) {
    require_same_references(a, b, "on different columns of this data, so");
  } else if (of_a.column_map != of_b.column_map) {
    require_same_references(a, b, "on different columns of this data. Set dataset.column_map, or");
  } else if (reading_identity(of_a) != reading_identity(of_b)) {
    require_same_references(a, b, "on different responses, because they read the data by different rules, so");
  }
}

// Creating a folder is atomic, so two evaluations never get the same one. The caller reports why one cannot be created.
fs::path claim_numbered_folder() {
  std::error_code error;
  fs::create_directory("outputs", error);
  for (int number = 1;; ++number) {
    fs::path folder = fmt::format("outputs/eval-{}", number);
    if (fs::create_directory(folder, error) || (error && error != std::errc::file_exists)) {
      return folder;
    }
  }
}

std::string test_mark(const SplitColumn& column) {
  for (const auto& [path, values] : column) {
    if (std::string mark = values.contains("test") ? "test" : value_that_means(values, "test"); !mark.empty()) {
      return mark;
    }
  }
  return "";
}

// Each file that is read must have rows of the split. Only one that the user did not name is left out instead.
void choose_test_rows(const SplitColumn& column, const std::string& split, DatasetConfig& dataset) {
  std::vector<std::string> paths;
  for (const auto& [path, values] : column) {
    if (values.contains(split)) {
      paths.push_back(path);
    }
  }
  log_info("scoring the rows whose split is {:?}", split);
  dataset.split = split;
  if (dataset.path.size() == 1 && fs::is_directory(dataset.path.front())) {
    dataset.path = paths;
  }
  for (const SourceFile& file : dataset_files(dataset, dataset.path)) {
    const bool is_read_by_rows = file.sheet == split && file.kind != SourceKind::kXlsx;  // a workbook may have such a sheet
    if (is_read_by_rows && std::ranges::count(paths, file.path.string()) == 0) {
      fail_usage(
          "{0} marks its rows to score with {1:?} in a column \"split\", but {2} has no such rows. Evaluate the files "
          "separately, or mark the rows of {2} too",
          paths.front(), split, file.path.string());
    }
  }
}

bool has_test_files(DatasetConfig dataset, const std::string& path) {
  dataset.split = "test";
  bool has_files = false;
  failure_of([&] { has_files = fs::is_directory(path) && dataset_files(dataset, {path}).front().sheet != "test"; });
  return has_files;
}

// Data that has a test split is scored on it: a folder's test files, or else the rows that are marked so.
EvalConfig on_test_split(EvalConfig config) {
  DatasetConfig& dataset = config.dataset;
  if (dataset.split != "test" && !(dataset.split.empty() && config.task.prompt.empty())) {
    return config;
  }
  std::vector<std::string> folders;
  DatasetConfig others = dataset;
  others.split.clear();
  others.path.clear();
  SplitColumn column;
  {
    const LogFilter said_when_read(LogFilter::Drops::kAll);
    for (const std::string& path : dataset.path) {
      std::vector<std::string>& group = has_test_files(dataset, path) ? folders : others.path;
      group.push_back(path);
    }
    if (others.path.empty()) {
      dataset.split = "test";
      return config;
    }
    failure_of([&] { column = has_local_records(others) ? read_split_column(others) : SplitColumn(); });
  }
  const std::string mark = test_mark(column);
  if (!folders.empty() && (mark.empty() ? dataset.split : mark) != "test") {
    fail_usage(
        "{} is scored on its split \"test\", but {} has no such split. Evaluate them separately, or name the files to score",
        folders.front(), others.path.front());
  }
  if (!mark.empty()) {
    choose_test_rows(column, mark, dataset);
  }
  return config;
}

}  // namespace

std::vector<Candidate> build_candidates(const EvalConfig& config) {
  hide_details();
  check_addresses(config);
  if (std::ranges::any_of(config.eval.models, is_model_address)) {
    return build_candidates_with_hosted(config);
  }
  const LogFilter once_for_all_models(LogFilter::Drops::kRepeatedWarnings);
  const auto runs = std::make_shared<SavedRuns>();
  std::vector<DescribedModel> models;
  for (const std::string& name : config.eval.models) {
    models.push_back(open_described_model(name, runs));
  }
  return build_candidates(config, std::move(models));
}

std::vector<Candidate> build_candidates(const EvalConfig& config, std::vector<DescribedModel> models) {
  std::vector<Pretrained> sources;
  std::vector<Description> descriptions;
  for (DescribedModel& model : models) {
    keep_table_rows(model.description.dataset);
    sources.push_back(model.source);
    descriptions.push_back(model.description);
  }
  std::vector<EvalConfig> configs = config.dataset.path.empty()
                                        ? on_validation_sets(config, descriptions)
                                        : config_of_each_model(with_picture_reader(on_test_split(config), models), descriptions);
  if (!config.dataset.path.empty()) {
    reject_unclear_marks(configs.front().dataset);
  }
  adopt_scoring(configs, models);
  const bool matches_examples = have_own_splits(configs);
  std::vector<Candidate> candidates;
  std::vector<DatasetConfig> datasets;
  for (std::size_t i = 0; i < sources.size(); ++i) {
    EvalConfig detected = with_prompt_of_finetune(configs[i], sources[i], sources);
    detected.dataset.output_kinds = config.dataset.output_kinds;  // a run has its own in its table
    if (matches_examples) {
      detected.eval.max_examples = 0;
    }
    candidates.push_back(build_candidate(config.eval.models[i], models[i], detected));
    require_own_form_of_pairs(candidates.back());
    datasets.push_back(detected.dataset);
  }
  share_column_kinds(candidates);
  if (matches_examples) {
    keep_common_examples(candidates, datasets, config.eval.max_examples);
  }
  for (std::size_t i = 1; i < candidates.size(); ++i) {
    require_same_kind(candidates.front(), candidates[i]);
    if (configs[i].held_out && !matches_examples) {
      require_same_split(candidates.front(), candidates[i]);
    }
    require_same_answers(candidates.front(), candidates[i], datasets.front(), datasets[i]);
  }
  warn_of_unscored_texts(configs.front(), candidates.front().task);
  drop_long_rows(candidates, config.eval);
  drop_trained_examples(candidates, configs.front());
  if (config.eval.with_base && candidates.size() == 1) {
    add_start(candidates, configs.front(), config.dataset);
  }
  for (Candidate& candidate : std::span(candidates).last(models.size())) {
    limit_rows_as_predict(candidate, configs.front().eval);
  }
  return candidates;
}

std::unique_ptr<Model> load_eval_teacher(const EvalConfig& config, std::span<const Candidate> candidates, at::ScalarType dtype,
                                         at::Device device) {
  if (config.eval.teacher.empty()) {
    return nullptr;
  }
  const Task& task = candidates.front().task;
  if (task.kind == TaskKind::kMultipleChoice || task.kind == TaskKind::kPreference) {
    fail_usage("eval.teacher needs texts or responses, but this task is of kind {}", name_of(task.kind));
  }
  if (task.kind != TaskKind::kText && task.example(0, /*context=*/1024).scored.empty()) {
    fail_usage("eval.teacher needs texts or responses, but this task only generates. Evaluate on chats or on task.text");
  }
  const DescribedModel teacher = open_described_model(config.eval.teacher, std::make_shared<SavedRuns>());
  const Pretrained& source = teacher.source;
  const auto tokenizer = load_tokenizer(source.tokenizer);
  for (const Candidate& candidate : candidates) {  // a tokenizer may list more tokens than its model has, as Gemma's does
    require_same_vocabulary(config.eval.teacher, *tokenizer, candidate.name, *candidate.tokenizer,
                            std::max(vocab_size_of(source), vocab_size_of(candidate.source)));
    if (is_table(teacher.description.dataset) && has_responses(candidate.task) &&
        has_learned_other_form(teacher.description, candidate.task)) {
      fail_usage("eval.teacher has learned another dataset.response_form than {} is scored in. Leave it out", candidate.name);
    }
  }
  return load_model(source, dtype, device, config.eval.context);
}

fs::path make_results_folder(const EvalConfig& config) {
  const fs::path folder = config.eval.output.empty() ? claim_numbered_folder() : fs::path(config.eval.output);
  const bool has_results = fs::exists(folder / "results.json") && fs::exists(folder / "examples.jsonl");
  const auto is_input = [&](const std::string& path) { return lies_within(path, folder / "examples.jsonl"); };
  if (std::ranges::any_of(config.dataset.path, is_input) ||
      (!has_results && (fs::exists(folder / "results.json") || fs::exists(folder / "examples.jsonl")))) {
    fail_usage("eval.output = {}: its results.json or examples.jsonl would be replaced. Choose another folder", folder.string());
  }
  require_writable_folder(folder, "eval.output");
  limit_readers(folder, private_inputs_of(config));
  keep_own_scores(folder);
  return folder;
}

}  // namespace rhea
