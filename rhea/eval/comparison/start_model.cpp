#include "rhea/eval/comparison/start_model.h"

#include "rhea/chat/find_template.h"
#include "rhea/chat/prompt_settings.h"
#include "rhea/core/log_filter.h"
#include "rhea/core/storage.h"
#include "rhea/data/table/file_columns.h"
#include "rhea/data/table/table_dataset.h"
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
      fail_usage("{} started from {}, which does not open. To score it alone, add eval.with_base=false", run.string(), name);
    }
  }
  if (start.adapter.empty()) {
    return root;
  }
  start.name = name;
  start.quantization = root.quantization;
  return start;
}

// Replaces what the fine-tune has brought, but not what the user has given.
bool adopt_setting(std::string& setting, const std::string& of_tuned, const std::string& of_start) {
  if (of_tuned == of_start || setting != of_tuned) {
    return false;
  }
  setting = of_start;
  return true;
}

// Another set of outputs is another task, which the start is given as an untuned model would be.
bool adopt_table_of(const DatasetConfig& start, DatasetConfig& dataset) {
  const std::optional<TableSpec> own = trained_table(start);
  const std::optional<TableSpec> given = trained_table(dataset);
  if (!own || !given || start.table_schema == dataset.table_schema ||
      !std::ranges::is_permutation(own->output_names(), given->output_names())) {
    return false;
  }
  if (own->inputs != given->inputs) {
    dataset.inputs = own->inputs;
  }
  DatasetSpec spec = spec_of(dataset);
  spec.table = own;
  spec.longest = spec_of(start).longest;
  dataset = as_trained(dataset, spec);
  dataset.constrain_copies = dataset.constrain_copies && start.constrain_copies;
  return true;
}

// Has a record become a prompt as in the start's training. Its column_map applies if the file has those columns.
bool adopt_prompts_of(const DatasetConfig& start, DatasetConfig& dataset) {
  if (is_table(start) || refines_task(start) || spec_of(start).format == DataFormat::kText) {
    return false;
  }
  DatasetConfig own = dataset;
  own.column_map = start.column_map;
  if (start.prompt_template != dataset.prompt_template || has_prompt_template(start) != has_prompt_template(dataset)) {
    own.format = has_prompt_template(start) ? "instruct" : "chat";
    own.prompt_template = start.prompt_template;
    own.add_bos = start.add_bos;
  } else if (own.column_map.empty() || own.column_map == dataset.column_map || !has_mapped_columns(own)) {
    return false;
  }
  dataset = std::move(own);
  return true;
}

// Returns nothing if there is none.
std::string bare_template(const std::string& asked, const fs::path& tokenizer) {
  std::string text;
  failure_of([&] { text = without_prompt_settings(find_chat_template(asked, tokenizer, "dataset.chat_template").source()); });
  return text;
}

// The start's tokenizer then brings its template.
bool adopt_chat_template_of(const DescribedModel& start, const Tokenizer& tuned, DatasetConfig& dataset) {
  const std::string own = start.description.is_finetune() ? bare_template("", start.source.tokenizer) : "";
  if (own.empty() || own == bare_template(dataset.chat_template, tuned.file())) {
    return false;
  }
  dataset.chat_template.clear();
  return true;
}

// Returns whether the start reads the data differently.
bool adopt_reading_of(const DescribedModel& start, const Pretrained& tuned, DatasetConfig& dataset) {
  if (!start.description.is_finetune()) {
    return false;
  }
  const bool has_own_prompt = adopt_setting(dataset.system_prompt, tuned.system_prompt, start.source.system_prompt);
  const bool has_own_variables =
      adopt_setting(dataset.chat_template_kwargs, tuned.chat_template_kwargs, start.source.chat_template_kwargs);
  const bool has_own_tools = tuned.tools != start.source.tools;
  if (has_own_tools) {
    dataset.tools = start.source.tools;
  }
  const auto adopt_layout = is_table(dataset) ? adopt_table_of : adopt_prompts_of;
  return adopt_layout(start.description.dataset, dataset) || has_own_prompt || has_own_variables || has_own_tools;
}

// Both are in the order of their files. Only the question tells the records of several files apart.
Task with_examples_of(Task all, const Task& wanted) {
  if (all.size == wanted.size && !has_responses(all)) {
    return all;
  }
  const bool has_one_file = all.matching.origin == nullptr || all.matching.origin->corpora.size() == 1;
  std::vector<std::int64_t> kept;
  Example next = wanted.example(0, kUnlimitedContext);
  for (std::int64_t i = 0; i < all.size; ++i) {
    const Example own = all.example(i, kUnlimitedContext);
    if (own.index != next.index || !(has_one_file || own.question == next.question) ||
        comparable_reference(own.reference) != comparable_reference(next.reference)) {
      continue;
    }
    kept.push_back(i);
    if (std::ssize(kept) == wanted.size) {
      return with_examples(std::move(all), std::move(kept));
    }
    next = wanted.example(std::ssize(kept), kUnlimitedContext);
  }
  fail("it reads example {} differently", next.index + 1);
}

Task own_task_of(const Pretrained& start, const Tokenizer& tokenizer, const EvalConfig& config, const Task& tuned) {
  const LogFilter said_before(LogFilter::Drops::kAll);
  Task task = with_examples_of(build_unsplit_task(config, start, tokenizer), tuned);
  task.dataset = tuned.dataset;
  grade_like(task, tuned);
  if (task.kind != tuned.kind) {
    fail("its task would be of kind {}", name_of(task.kind));
  }
  return task;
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

// Pairs and rewards compare two models on the very same prompts.
Candidate start_candidate(const DescribedModel& start, const TunedTask& tuned) {
  const Pretrained& source = start.source;
  const std::string& type = source.qat_type.empty() ? source.quantization : source.qat_type;
  Candidate candidate{
      .name = type.empty() ? source.name : fmt::format("{} ({})", source.name, type), .source = source, .task = tuned.task};
  EvalConfig config = tuned.config;
  config.dataset = tuned.task.matching.origin->dataset;
  const bool needs_same_tokens = tuned.needs_same_tokens || refines_task(config.dataset);
  const bool has_own_prompts = !needs_same_tokens && tuned.task.kind != TaskKind::kText;
  const bool has_own_template = has_own_prompts && adopt_chat_template_of(start, tuned.tokenizer, config.dataset);
  const bool reads_differently = (has_own_prompts && adopt_reading_of(start, tuned.source, config.dataset)) || has_own_template;
  std::unique_ptr<Tokenizer> tokenizer;
  failure_of([&] { tokenizer = load_tokenizer(source.tokenizer); });  // the run may have brought the only one
  const bool lacks_tokens = tokenizer != nullptr && tokenizer->vocab_size() != tuned.tokenizer.vocab_size();
  if (tokenizer == nullptr || needs_same_tokens || !(lacks_tokens || has_own_template)) {
    tokenizer = load_tokenizer(tuned.tokenizer.file());
  }
  std::optional<std::string> failure;
  if (lacks_tokens && needs_same_tokens) {
    failure = "this measure needs the same tokens for both";
  } else if (lacks_tokens || reads_differently) {
    failure = failure_of([&] { candidate.task = own_task_of(source, *tokenizer, config, tuned.task); });
  }
  candidate.tokenizer = failure ? load_tokenizer(tuned.tokenizer.file()) : std::move(tokenizer);

  const std::shared_ptr<const TaskOrigin>& built = candidate.task.matching.origin;
  TaskOrigin origin = built != nullptr ? *built : TaskOrigin{.dataset = config.dataset};
  origin.model = start;
  origin.training = nullptr;
  origin.is_trained.clear();
  origin.has_own_tokens = !failure && (lacks_tokens || reads_differently);
  if (failure) {
    origin.findings.push_back({.text = "The base got the fine-tune's tokens and prompts instead of its own: " + *failure});
  }
  candidate.task.matching.origin = std::make_shared<const TaskOrigin>(std::move(origin));
  return candidate;
}

}  // namespace rhea
