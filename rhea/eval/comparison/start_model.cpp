#include "rhea/eval/comparison/start_model.h"

#include "rhea/chat/find_template.h"
#include "rhea/chat/prompt_settings.h"
#include "rhea/core/log_filter.h"
#include "rhea/core/storage.h"
#include "rhea/eval/comparison/rival_reading.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/pretrained/finetune_run.h"
#include "rhea/pretrained/result_step.h"
#include "rhea/train/run/held_out.h"

namespace rhea {
namespace {

namespace fs = std::filesystem;

// Returns the start of a run that has trained another's adapter further; else `root`, the model under its adapter.
Pretrained start_of_adapter(const DescribedModel& tuned, const std::string& name, const Pretrained& root) {
  const fs::path& run = tuned.description.run;
  const fs::path checkpoint = checkpoint_behind(run, *tuned.runs);
  Pretrained start;
  if (path_exists(run / kBaseAdapterName)) {
    start = open_pretrained((run / kBaseAdapterName).string(), *tuned.runs);
  } else if (failure_of([&] { start = open_starting_model(checkpoint.empty() ? run : checkpoint, name); }) &&
             !checkpoint.empty()) {
    if (failure_of([&] { require_starting_model(checkpoint, root); })) {
      fail_usage("{} has the base {}, which does not open. To score it alone, add eval.with_base=false", run.string(), name);
    }
  }
  if (start.adapter.empty()) {
    return root;
  }
  start.name = name;
  start.quantization = root.quantization;
  return start;
}

// Returns nothing if there is none.
std::string bare_template(const std::string& asked, const fs::path& tokenizer) {
  std::string text;
  failure_of([&] { text = without_prompt_settings(find_chat_template(asked, tokenizer, "dataset.chat_template").source()); });
  return text;
}

// The start's tokenizer then brings its template.
bool adopt_chat_template_of(const DescribedModel& start, const Tokenizer& tuned, DatasetConfig& dataset) {
  const std::string own = bare_template("", start.source.tokenizer);
  if (own.empty() || own == bare_template(dataset.chat_template, tuned.file())) {
    return false;
  }
  dataset.chat_template.clear();
  return true;
}

// Returns the places in `all` of those wanted examples that it has, with the same references. The question tells the responses of
// a chat apart, and the records of several files.
std::vector<std::int64_t> places_of_examples(const Task& all, const Task& wanted) {
  const bool has_one_file = all.origin == nullptr || all.origin->corpora.size() == 1;
  const auto key_of = [](const Example& example) { return std::pair(example.index, comparable_reference(example.reference)); };
  std::map<std::pair<std::int64_t, std::string>, std::vector<std::int64_t>> alike;
  for (std::int64_t i = 0; i < all.size; ++i) {
    alike[key_of(all.example(i, kUnlimitedContext))].push_back(i);
  }
  std::vector<std::int64_t> places;
  for (std::int64_t i = 0; i < wanted.size; ++i) {
    const Example example = wanted.example(i, kUnlimitedContext);
    std::vector<std::int64_t>& unused = alike[key_of(example)];
    auto place = std::ranges::find(unused, example.question,
                                   [&all](std::int64_t j) { return all.example(j, kUnlimitedContext).question; });
    if (place == unused.end() && has_one_file) {
      place = unused.begin();
    }
    if (place != unused.end()) {
      places.push_back(*place);
      unused.erase(place);
    }
  }
  return places;
}

// Returns nothing if most references are others, so that it is another task.
std::optional<Task> task_as_read(const Candidate& start, const DatasetConfig& dataset, const TunedTask& tuned) {
  EvalConfig config = tuned.config;
  config.dataset = dataset;
  Task task = build_unsplit_task(config, start.source, *start.tokenizer);
  if (task.size != tuned.task.size || has_responses(tuned.task)) {
    task = with_examples(task, places_of_examples(task, tuned.task));
  }
  if (2 * task.size < tuned.task.size) {
    return std::nullopt;
  }
  if (task.size < tuned.task.size) {
    fail("it reads {} of the examples differently", tuned.task.size - task.size);
  }
  task.dataset = tuned.task.dataset;
  grade_like(task, tuned.task);
  if (task.kind != tuned.task.kind) {
    fail("its task would be of kind {}", name_of(task.kind));
  }
  return task;
}

// Gives the candidate its own tokenizer and task, if either differs, and tells whether one does. Pairs and rewards compare two
// models on the very same prompts.
bool give_own_task(Candidate& candidate, const DescribedModel& start, const TunedTask& tuned) {
  const LogFilter said_before(LogFilter::Drops::kAll);
  DatasetConfig scored = tuned.task.origin->dataset;
  std::unique_ptr<Tokenizer> tokenizer;
  failure_of([&] { tokenizer = load_tokenizer(start.source.tokenizer); });  // the run may have brought the only one
  const bool lacks_tokens = tokenizer != nullptr && tokenizer->vocab_size() != tuned.tokenizer.vocab_size();
  if (tuned.needs_same_tokens || refines_task(scored)) {
    if (lacks_tokens) {
      fail("this measure needs the same tokens for both");
    }
    return false;
  }
  if (is_task_of_classifier(tuned.task) && bare_template("", start.source.tokenizer).empty()) {
    return false;  // a model that cannot chat does best with the classifier's few-shot prompt
  }
  const bool has_own_prompts = start.description.is_finetune() && tuned.task.kind != TaskKind::kText;
  const bool has_own_template = has_own_prompts && tokenizer != nullptr && adopt_chat_template_of(start, tuned.tokenizer, scored);
  const bool has_own_tokenizer = lacks_tokens || has_own_template;
  candidate.tokenizer = has_own_tokenizer ? std::move(tokenizer) : load_tokenizer(tuned.tokenizer.file());
  const RivalReading reading =
      has_own_prompts ? read_as_rival(start, tuned.model, tuned.config, scored) : RivalReading{scored, scored};
  for (const DatasetConfig& dataset : {reading.own, reading.on_childs_columns}) {
    if (!has_own_tokenizer && is_same_reading(dataset, scored)) {
      return false;
    }
    if (std::optional<Task> task = task_as_read(candidate, dataset, tuned)) {
      candidate.task = std::move(*task);
      return true;
    }
  }
  fail("it reads the examples differently");
}

}  // namespace

std::optional<DescribedModel> open_start(const DescribedModel& tuned, const Comparison& comparison) {
  std::optional<Pretrained> start = open_base_model(tuned.source, *tuned.runs);
  if (!start) {
    return std::nullopt;
  }
  if (!tuned.source.adapter.empty() && !comparison.start.empty()) {
    start = start_of_adapter(tuned, comparison.start, *start);
  }
  start->qat_type = tuned.source.qat_type;
  return with_description(*start, tuned.runs);
}

Candidate start_candidate(const DescribedModel& start, const TunedTask& tuned) {
  const Pretrained& source = start.source;
  const std::string& type = source.qat_type.empty() ? source.quantization : source.qat_type;
  Candidate candidate{
      .name = type.empty() ? source.name : fmt::format("{} ({})", source.name, type), .source = source, .task = tuned.task};
  bool has_own_task = false;
  const std::optional<std::string> failure = failure_of([&] { has_own_task = give_own_task(candidate, start, tuned); });

  TaskOrigin& origin = own_copy(candidate.task.origin, {.dataset = tuned.task.origin->dataset});
  origin.model = start;
  origin.training = nullptr;
  origin.is_trained.clear();
  origin.has_own_tokens = has_own_task;
  if (failure || candidate.tokenizer == nullptr) {
    candidate.tokenizer = load_tokenizer(tuned.tokenizer.file());
  }
  if (failure) {
    origin.findings.push_back({.text = "The base got the fine-tune's tokens and prompts instead of its own: " + *failure});
  }
  return candidate;
}

}  // namespace rhea
