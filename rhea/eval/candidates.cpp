#include "rhea/eval/candidates.h"

#include "rhea/chat/answer_end.h"
#include "rhea/chat/find_template.h"
#include "rhea/checkpoint/index.h"
#include "rhea/config/finetune_recipes.h"
#include "rhea/config/run_config.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/scores/teacher_kl.h"
#include "rhea/eval/tasks/detect_choices.h"
#include "rhea/eval/tasks/template_task.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/pretrained/finetune_run.h"
#include "rhea/pretrained/inference_defaults.h"
#include "rhea/pretrained/shared_weights.h"
#include "rhea/train/build.h"
#include "rhea/train/builders/dataset.h"
#include "rhea/train/run/protect_inputs.h"

#include <algorithm>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// Adds what ends a response in the chat template. Its token goes last.
void add_answer_end(const AnswerEnd& end, std::vector<std::int32_t>& end_tokens, TaskConfig& task) {
  if (end.token) {
    std::erase(end_tokens, *end.token);
    end_tokens.push_back(*end.token);
  } else if (!end.text.empty()) {
    task.ignore.push_back(fmt::format(R"(\s*\Q{}\E\s*$)", end.text));
    task.stop.push_back(end.text);
  }
}

Task build_template_task(const EvalConfig& config, const Pretrained& source, const Tokenizer& tokenizer) {
  Prompter prompter{.tokenizer = &tokenizer, .adds_bos = begins_with_bos(source, tokenizer), .end_tokens = source.end_tokens};
  if (!config.task.text.empty() && (config.task.chat || config.task.few_shot > 0 || !config.task.description.empty())) {
    fail_usage("task.text scores documents alone: leave out task.chat, few_shot and description");
  }
  if (!config.task.chat) {
    if (!config.dataset.chat_template.empty()) {
      fail_usage("dataset.chat_template would have no effect: it needs task.chat=true");
    }
    return template_task(config, prompter);
  }
  Pretrained dated = source;
  dated.chat_date = config.dataset.chat_date;
  prompter.chat = std::make_shared<const ChatTemplate>(
      with_training_defaults(find_chat_template(config.dataset.chat_template, source.tokenizer, "dataset.chat_template"), dated));
  prompter.chat_input = {
      .messages = {}, .variables = special_token_variables(tokenizer, source.tokenizer), .now = prompt_date(dated)};
  const AnswerEnd end = find_answer_end(*prompter.chat, tokenizer, prompter.chat_input.variables);
  TaskConfig matching = config.task;
  add_answer_end(end, prompter.end_tokens, matching);
  Task task = template_task(config, prompter);
  if (task.kind == TaskKind::kGeneration || task.kind == TaskKind::kLabels) {
    task.matching = std::move(matching);
  }
  return task;
}

void warn_of_other_prompts(const DatasetConfig& dataset, const Pretrained& source) {
  if (!source.system_prompt.empty() && common_system_prompt(dataset) != source.system_prompt) {
    log_warning("{} was fine-tuned with a system prompt that these examples do not all have, which may lower its scores: {:?}",
                source.name, source.system_prompt);
  }
}

// Frames the examples as the run did, so that the scores are those of its own evaluation.
Task held_out_task(const Dataset& dataset, DataLoaderOptions options, const Tokenizer& tokenizer, const ScoringConfig& config,
                   const std::vector<std::int32_t>& end_tokens) {
  options.bos_id = dataset.framing.add_bos ? tokenizer.bos_id() : std::nullopt;
  options.eos_id = dataset.framing.add_eos ? tokenizer.eos_id() : std::nullopt;
  Task task = validation_task(dataset.corpora, options, tokenizer, config, end_tokens);
  task.dataset += " (held out)";
  return task;
}

Task build_corpus_task(const EvalConfig& config, const Pretrained& source, const Tokenizer& tokenizer) {
  if (config.task.few_shot > 0 || config.task.chat || !config.task.description.empty()) {
    fail_usage("task.few_shot, task.chat and task.description need task.prompt and task.answer");
  }
  const std::string format = resolve_format(config.dataset).format;
  DataLoaderOptions options = config.held_out ? held_out_options(*config.held_out) : DataLoaderOptions();
  options.pairs = format.starts_with("preference");
  DatasetConfig data = with_answer_lists(config.dataset);
  data.train_on = options.pairs ? "last" : data.train_on;
  const Dataset dataset = build_dataset(data, tokenizer);
  std::vector<std::int32_t> end_tokens = source.end_tokens;
  TaskConfig matching = config.task;
  if (format == "chat" || format == "prompt") {
    const ChatTemplate chat = find_chat_template(config.dataset.chat_template, tokenizer.file(), "dataset.chat_template");
    add_answer_end(find_answer_end(chat, tokenizer, special_token_variables(tokenizer, tokenizer.file())), end_tokens, matching);
    warn_of_other_prompts(config.dataset, source);
  } else if (format == "instruct" || format.starts_with("preference_text")) {
    options.bos_id = dataset.framing.add_bos ? tokenizer.bos_id() : std::nullopt;
    options.eos_id = tokenizer.eos_id();
    add_answer_end({.token = options.eos_id, .text = {}}, end_tokens, matching);
  }
  Task task = config.held_out ? held_out_task(dataset, options, tokenizer, config.eval, end_tokens)
                              : corpus_task(dataset.corpora, options, tokenizer, config.eval, end_tokens);
  task.matching = std::move(matching);
  task.keeps_prompts = format == "prompt";  // as in rollouts
  return task;
}

// Records that also hold a chat, as some preference datasets do, are evaluated as chats.
void detect_preference_pairs(EvalConfig& config) {
  if (config.dataset.format != "auto" || !(config.task.prompt + config.task.text).empty()) {
    return;
  }
  try {
    resolve_format(config.dataset);
  } catch (const Error&) {
    if (!has_preference_pairs(config.dataset)) {
      throw;
    }
    config.dataset.format = "preference";
  }
}

bool is_finetune_run(const fs::path& folder) {
  return fs::exists(folder / kConfigName) && configures_finetuning(folder / kConfigName);
}

bool holds_plain_text(const DatasetConfig& dataset) {
  try {
    return resolve_format(dataset).format == "text";
  } catch (const Error&) {
    return false;  // prompts have layouts that only their own format knows
  }
}

// A run on prompts takes its references from other columns than chats do, and its responses may be much longer than those.
void adopt_prompt_format(const fs::path& run, DatasetConfig adopted, EvalConfig& config) {
  if (holds_plain_text(config.dataset) || has_preference_pairs(config.dataset)) {
    return;
  }
  adopted.format = "prompt";
  common_system_prompt(adopted);  // throws for other columns
  config.dataset = std::move(adopted);
  log_info("reading the data as prompts with reference answers, as {} did", run.string());
}

// Reads the data as a fine-tuning run did, unless the user says how or the columns differ.
void adopt_run_settings(const fs::path& run, EvalConfig& config) {
  const DatasetConfig trained = read_finetune_config(run).dataset, defaults = EvalConfig().dataset;
  DatasetConfig adopted = config.dataset;
  if (adopted.format != defaults.format || !adopted.column_map.empty() || adopted.prompt_template != defaults.prompt_template ||
      adopted.text_key != defaults.text_key || !adopted.document_start.empty() ||
      !(config.task.prompt + config.task.text).empty()) {
    return;
  }
  adopted.column_map = trained.column_map;
  try {
    if (trained.format.starts_with("preference")) {
      adopted.format = trained.format;
      config.dataset = has_preference_pairs(adopted) ? adopted : config.dataset;
      return;
    }
    if (trained.format == "prompt") {
      adopt_prompt_format(run, adopted, config);
      return;
    }
    if (adopted.column_map.empty() && trained.format != "instruct" && trained.prompt_template == defaults.prompt_template) {
      return;
    }
    if (trained.prompt_template == defaults.prompt_template && resolve_format(adopted).format != "chat") {
      return;
    }
    adopted.format = trained.format;
    adopted.prompt_template = trained.prompt_template;
    config.dataset = resolve_format(adopted);
    log_info("reading the data with the format, column_map and prompt_template of {}", run.string());
  } catch (const Error&) {
    return;  // these are other columns, which are detected as usual
  }
}

// Returns how a run would read the data; nothing for another model, or if it cannot.
std::optional<EvalConfig> config_of_run(const fs::path& run, EvalConfig config) {
  if (!is_finetune_run(run)) {
    return std::nullopt;
  }
  adopt_run_settings(run, config);
  bool is_chat = config.task.chat;
  try {
    detect_preference_pairs(config);
    if ((config.task.prompt + config.task.text).empty()) {
      is_chat = uses_chat_template(resolve_format(config.dataset));
    }
  } catch (const Error&) {
    return std::nullopt;
  }
  if (is_chat && config.dataset.chat_date == DatasetConfig().chat_date) {
    config.dataset.chat_date = read_finetune_config(run).dataset.chat_date;
  }
  return config;
}

// Each run gets the prompts of its own training, and other models those of the first run. Rewards subtract two models'
// log-probs, so all read preference pairs alike.
std::vector<EvalConfig> config_of_each_model(EvalConfig config) {
  config.task = with_detected_choices(config.dataset, config.task);
  std::vector<std::optional<EvalConfig>> own;
  std::optional<EvalConfig> first, of_pairs;
  for (const std::string& name : config.eval.models) {
    const auto& read = own.emplace_back(config_of_run(name, config));
    first = first ? first : read;
    const bool has_pairs = read && read->dataset.format.starts_with("preference");
    of_pairs = has_pairs && (!of_pairs || read_finetune_config(name).dataset.format.starts_with("preference")) ? read : of_pairs;
  }
  config = of_pairs.value_or(first.value_or(config));
  detect_preference_pairs(config);
  std::vector<EvalConfig> configs;
  std::ranges::transform(own, std::back_inserter(configs),
                         [&](const auto& each) { return of_pairs ? config : each.value_or(config); });
  return configs;
}

// Responses to a run's prompts may be much longer than their references. All models get that run's limit, to be comparable.
void adopt_scoring_of_prompts(std::vector<EvalConfig>& configs) {
  const std::vector<std::string>& models = configs.front().eval.models;
  for (std::size_t i = 0; i < models.size(); ++i) {
    if (configs[i].dataset.format != "prompt" || !is_finetune_run(models[i])) {
      continue;
    }
    const fs::path saved = fs::path(models[i]) / kConfigName;
    const auto trained = finetune_recipe_of(saved)->make_config();
    read_saved_config(*trained, saved);
    const EvaluatorConfig scoring = trained->resolved_eval();
    for (EvalConfig& config : configs) {
      if (config.eval.kind == "auto" && !config.eval.constrain) {
        config.eval.kind = scoring.kind;
      }
      if (config.eval.max_new_tokens == 0) {
        config.eval.max_new_tokens = scoring.max_new_tokens;
      }
    }
    return;
  }
}

std::optional<std::vector<bool>> trained_examples_of(const Candidate& candidate, const EvalConfig& config) {
  const BuildTask build = [&candidate](EvalConfig of_run) {
    of_run.eval.kind = "generation";  // nothing is scored, so labels need not be found
    return build_corpus_task(of_run, candidate.source, *candidate.tokenizer);
  };
  return find_trained_examples(candidate.name, candidate.task, build, config.dataset.cache_folder);
}

void warn_of_trained_examples(const Candidate& candidate, const EvalConfig& config) {
  if (const auto is_trained = trained_examples_of(candidate, config)) {
    if (const auto count = std::ranges::count(*is_trained, true); count > 0) {
      log_warning("{} was trained on {} of these {} examples, so its scores are too optimistic", candidate.name, count,
                  candidate.task.size);
    }
    return;
  }
  if (!is_finetune_run(candidate.name)) {
    return;
  }
  const DatasetConfig trained = read_finetune_config(candidate.name).dataset;
  const auto is_evaluated = [&config](const std::string& path) { return lies_within(config.dataset.path.front(), path); };
  if (std::ranges::any_of(trained.path, is_evaluated) && config.dataset.split == trained.split) {
    log_warning("{} was trained on {}, so its scores there are too optimistic", candidate.name, config.dataset.path.front());
  }
}

// Keeps the examples that all runs have held out.
void drop_trained_examples(std::vector<Candidate>& candidates, const EvalConfig& config) {
  std::vector<bool> is_trained(candidates.front().task.size);
  for (const Candidate& candidate : candidates) {
    if (const auto own = trained_examples_of(candidate, config)) {
      std::ranges::transform(is_trained, *own, is_trained.begin(), std::logical_or<>());
    }
  }
  const auto count = std::ranges::count(is_trained, true);
  if (count == std::ssize(is_trained)) {
    fail_usage("these runs have no held-out example in common that none was trained on. Name some with dataset.path");
  }
  if (count > 0) {
    log_info("{} of {} held-out examples are left out, because one of the runs was trained on them", count, is_trained.size());
  }
  for (Candidate& candidate : candidates) {
    candidate.task = without_examples(std::move(candidate.task), is_trained);
  }
}

void require_same_references(const Candidate& a, const Candidate& b) {
  constexpr std::int64_t kContext = 1024;
  for (std::int64_t i = 0; i < a.task.size; ++i) {
    if (a.task.example(i, kContext).reference != b.task.example(i, kContext).reference) {
      fail_usage("{} and {} were trained on different columns of this data. Set dataset.column_map, or evaluate them separately",
                 a.name, b.name);
    }
  }
}

}  // namespace

Task build_task(const EvalConfig& config, const Pretrained& source, const Tokenizer& tokenizer) {
  const bool has_templates = !(config.task.prompt + config.task.text).empty();
  Task task = has_templates ? build_template_task(config, source, tokenizer) : build_corpus_task(config, source, tokenizer);
  check_generation_settings(task, config.eval);
  return task;
}

std::vector<Candidate> build_candidates(const EvalConfig& config) {
  std::vector<EvalConfig> configs = config.dataset.path.empty() ? on_validation_sets(config) : config_of_each_model(config);
  adopt_scoring_of_prompts(configs);
  std::vector<Candidate> candidates;
  for (const std::string& name : config.eval.models) {
    const EvalConfig& detected = configs[candidates.size()];
    Candidate& candidate = candidates.emplace_back(Candidate{.name = name, .source = open_pretrained(name)});
    candidate.tokenizer = load_tokenizer(candidate.source.tokenizer);
    candidate.task = build_task(detected, candidate.source, *candidate.tokenizer);
    const Task& first = candidates.front().task;
    if (candidate.task.size != first.size || candidate.task.kind != first.kind) {
      fail_usage(
          "with their chat templates, {} has {} usable examples of kind {}, and {} has {} of kind {}. Evaluate them separately",
          candidates.front().name, first.size, name_of(first.kind), name, candidate.task.size, name_of(candidate.task.kind));
    }
    if (detected.dataset.column_map != configs.front().dataset.column_map) {
      require_same_references(candidates.front(), candidate);
    }
  }
  if (configs.front().held_out) {
    drop_trained_examples(candidates, configs.front());
  } else {
    for (const Candidate& candidate : candidates) {
      warn_of_trained_examples(candidate, configs.front());
    }
  }
  if (auto base = config.eval.with_base && candidates.size() == 1 ? open_base_model(candidates.front().source) : std::nullopt) {
    const Candidate& tuned = candidates.front();  // both get its prompts, whose chat template the base may lack
    const std::string name = base->quantization.empty() ? base->name : fmt::format("{} ({})", base->name, base->quantization);
    Candidate baseline{.name = name, .source = *base, .tokenizer = load_tokenizer(tuned.source.tokenizer), .task = tuned.task};
    candidates.insert(candidates.begin(), std::move(baseline));
  }
  return candidates;
}

std::unique_ptr<Model> load_eval_teacher(const EvalConfig& config, std::span<const Candidate> candidates, at::ScalarType dtype,
                                         at::Device device) {
  if (config.eval.teacher.empty()) {
    return nullptr;
  }
  if (const TaskKind kind = candidates.front().task.kind; kind == TaskKind::kMultipleChoice || kind == TaskKind::kPreference) {
    fail_usage("eval.teacher needs texts or responses, but this task is of kind {}", name_of(kind));
  }
  if (const Task& task = candidates.front().task;
      task.kind != TaskKind::kText && task.example(0, /*context=*/1024).scored.empty()) {
    fail_usage("eval.teacher needs texts or responses, but this task only generates. Evaluate on chats or on task.text");
  }
  const Pretrained source = open_pretrained(config.eval.teacher);
  const auto tokenizer = load_tokenizer(source.tokenizer);
  for (const Candidate& candidate : candidates) {
    require_same_vocabulary(config.eval.teacher, *tokenizer, candidate.name, *candidate.tokenizer);
  }
  return load_model(source, dtype, device, config.eval.context);
}

fs::path make_results_folder(const EvalConfig& config) {
  fs::path folder = config.eval.output;
  for (int number = 1; config.eval.output.empty() && (folder.empty() || !names_in(folder).empty()); ++number) {
    folder = fmt::format("outputs/eval-{}", number);
  }
  const bool has_results = fs::exists(folder / "results.json") && fs::exists(folder / "examples.jsonl");
  const auto is_input = [&](const std::string& path) { return lies_within(path, folder / "examples.jsonl"); };
  if (std::ranges::any_of(config.dataset.path, is_input) ||
      (!has_results && (fs::exists(folder / "results.json") || fs::exists(folder / "examples.jsonl")))) {
    fail_usage("eval.output = {}: its results.json or examples.jsonl would be replaced. Choose another folder", folder.string());
  }
  require_writable_folder(folder, "eval.output");
  return folder;
}

}  // namespace rhea
