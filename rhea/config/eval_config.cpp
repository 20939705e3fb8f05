#include "rhea/config/eval_config.h"

#include "rhea/config/parse.h"
#include "rhea/config/run_config.h"
#include "rhea/config/schema_help.h"
#include "rhea/config/spec/column_kind.h"
#include "rhea/config/train_config.h"
#include "rhea/core/error.h"
#include "rhea/core/model_address.h"

#include <algorithm>
#include <array>

namespace rhea {
namespace {

void declare_evaluation_data(DatasetConfig& dataset, KeyTable& keys) {
  constexpr std::array kShared = {
      "path",          "subset",    "format",       "text_key",     "document_start",   "column_map",           "prompt_template",
      "chat_template", "chat_date", "cache_folder", "thinking",     "system_prompt",    "chat_template_kwargs", "tools",
      "inputs",        "outputs",   "columns",      "output_kinds", "constrain_copies", "read_pictures",        "picture_folder"};
  keys.section("dataset", "The examples to evaluate on");
  const KeyTable all = key_table_of(dataset);
  for (const Key& key : all.keys()) {
    if (std::ranges::count(kShared, key.name) > 0) {
      keys.add(key.name, key.field, key.help, key.limits, key.saved);
    }
  }
  keys.add("split", &dataset.split, "the split of a dataset, such as test; empty: test if local data has it, and else train");
}

void require_no_effect_lost(bool is_lost, std::string_view keys, std::string_view requirement) {
  if (is_lost) {
    fail_usage("{} would have no effect: it needs {}", keys, requirement);
  }
}

void check_task(const EvalConfig& config) {
  const TaskConfig& task = config.task;
  if (!task.text.empty() && (!task.prompt.empty() || !task.answer.empty() || !task.choices.empty())) {
    fail_usage("task.text scores documents and task.prompt scores answers: give only one of them");
  }
  for (const std::string& source : {task.prompt, task.answer, task.text}) {
    if (!source.empty() && source.find("{{") == std::string::npos && source.find("{%") == std::string::npos) {
      fail_usage("the template {:?} of [task] uses no field. Write a field as {{{{ question }}}}", source);
    }
  }
  if (task.prompt.find("}}\\n") != std::string::npos) {
    fail_usage("task.prompt has a backslash and an n, not a line break. In bash, write $'...\\n...'; in TOML, use double quotes");
  }
  if (task.replace.size() % 2 != 0) {
    fail_usage("task.replace: expected pairs of a regular expression and its replacement, got {} entries", task.replace.size());
  }
  require_no_effect_lost(!task.replace.empty() && task.text.empty(), "task.replace", "task.text");
  require_no_effect_lost(config.eval.kind == "completion" && task.prompt.empty(), "eval.kind=completion", "task.prompt");
  require_no_effect_lost(task.few_shot == 0 && (!task.few_shot_path.empty() || !task.few_shot_split.empty()),
                         "task.few_shot_path or few_shot_split", "task.few_shot");
  const DatasetConfig &dataset = config.dataset, defaults = EvalConfig().dataset;
  require_no_effect_lost(!dataset.inputs.empty() && !(task.prompt + task.text).empty(), "dataset.inputs",
                         "a run without [task] templates");
  const bool has_format = dataset.format != defaults.format || !dataset.document_start.empty() ||
                          dataset.prompt_template != defaults.prompt_template || dataset.text_key != defaults.text_key;
  require_no_effect_lost(has_format && !(task.prompt + task.text).empty(),
                         "dataset.format, prompt_template, text_key or document_start", "a run without [task] templates");
}

void check_hosted_models(const EvalConfig& config) {
  const EvalSection& eval = config.eval;
  const bool has_hosted = std::ranges::any_of(eval.models, is_model_address);
  require_no_effect_lost(!eval.system.empty() && !has_hosted, "eval.system",
                         "a hosted model. Local models take dataset.system_prompt");
  require_no_effect_lost(!eval.extra_body.empty() && !has_hosted && !is_model_address(eval.judge), "eval.extra_body",
                         "a hosted model or judge");
  if (has_hosted && (eval.constrain || config.task.chat || !eval.teacher.empty())) {
    fail_usage("eval.constrain, eval.teacher and task.chat are for local models: leave them out, or the hosted model");
  }
}

// Without dataset.path, runs are scored on the examples that they held out, read as they read them.
void check_held_out_evaluation(const EvalConfig& config) {
  const auto is_run = [](const std::string& model) {
    const std::filesystem::path folder = model;  // or its adapter/ or model/
    return run_folder_of(folder / "config.toml") || std::filesystem::exists(folder / "../result.json");
  };
  if (std::ranges::none_of(config.eval.models, is_run)) {
    fail_usage("dataset.path is not set: name the examples (dataset.path=test.csv), or a standard task (--config eval/arc_easy)");
  }
  EvalConfig given = config;
  EvalConfig defaults;
  const KeyTable keys = key_table_of(given);
  const KeyTable default_keys = key_table_of(defaults);
  for (std::size_t i = 0; i < keys.keys().size(); ++i) {
    const Key& key = keys.keys()[i];
    constexpr std::array kStillApply = {"cache_folder", "constrain_copies", "output_kinds", "picture_folder"};
    const bool says_how_to_read = key.section != "eval" && std::ranges::count(kStillApply, key.name) == 0;
    require_no_effect_lost(says_how_to_read && to_toml(key.field) != default_keys.keys()[i].default_value, key.full_name(),
                           "dataset.path");
  }
}

}  // namespace

void ScoringConfig::declare_keys(KeyTable& keys) {
  keys.add("kind", &kind,
           "how responses are scored. generation: exact match and token F1; labels: accuracy and confusions; completion: whether "
           "greedy decoding continues task.prompt with task.answer; auto: labels if the responses are a closed set",
           one_of({"auto", "generation", "labels", "completion"}));
  keys.add("max_examples", &max_examples, "evaluate a fixed random sample of this many examples; 0: all", at_least(0));
  keys.add("max_new_tokens", &max_new_tokens,
           "generate at most this many tokens per example; 0: half more than the longest reference has, 256 with task.prompt, "
           "or for a table model as in rhea predict",
           at_least(0));
  keys.add("constrain", &constrain, "labels: constrain decoding so that every response is one of the labels");
  keys.add("batch_size", &batch_size, "sequences that run at once; a larger batch is faster and takes more memory",
           between(1, 4096));
}

void EvaluatorConfig::declare(KeyTable& keys) {
  keys.section("eval", "Scoring the model on the validation set");
  keys.add("enable", &enable, "at the end, score the base and the fine-tuned model on the validation set, if there is one");
  declare_keys(keys);
  keys.add("freq", &freq, "also evaluate every this many steps; 0: never", at_least(0));
  keys.add("metric", &metric,
           "the metric for keep_best and patience; auto: accuracy for labels, reward_accuracy in dpo, kl in distill, "
           "reward in grpo, else loss",
           one_of({"auto", "loss", "accuracy", "exact_match", "token_f1", "json_match", "tool_call_match", "reward_accuracy",
                   "kl", "reward"}));
  keys.add("keep_best", &keep_best,
           "keep the weights of the best evaluation in best/, and write the results from them. Without freq, they are compared "
           "after epochs. A new run with freq or several epochs does so by default");
  keys.add(
      "patience", &patience,
      "stop early after this many evaluations in which neither the metric nor the loss improved; implies keep_best; 0: never",
      at_least(0));
  keys.add("general_questions", &general_questions,
           "at the end, ask the base and the fine-tuned model a few dozen general questions, and warn if answers were lost; not "
           "for tables");
  keys.set_affects(Affects::kResults);
}

void EvalSection::declare(KeyTable& keys) {
  keys.section("eval", "Scoring and comparing models");
  keys.add(
      "models", &models,
      "required: runs, adapters, Hugging Face folders, GGUF files, hub names or an OpenAI-compatible ADDRESS#NAME; the first is "
      "the baseline");
  keys.add("system", &system, "the system prompt of the hosted models, in place of the one that the examples have");
  keys.add("judge", &judge,
           "a local or hosted model that compares each response with the baseline's, or for a single model with the reference");
  keys.add("criterion", &criterion,
           "what the judge looks for, as in \"polite, and states our policy\"; empty: correct and helpful");
  keys.add("extra_body", &extra_body, "as predict.extra_body, for all hosted models and a hosted judge");
  keys.add("with_base", &with_base, "compare a single fine-tuned model with its base model");
  keys.add("teacher", &teacher, "also measure each model's KL divergence from this one, which needs the same tokenizer");
  keys.add("reward", &reward,
           "also score all models by the rewards of the first GRPO run among them; auto: unless that would start its "
           "grpo.reward_command",
           one_of({"auto", "true", "false"}));
  keys.add("reward_command", &reward_command, "score all models by this shell command, which works as grpo.reward_command does");
  declare_keys(keys);
  keys.add("schema", &schema, std::string(kSchemaHelp));
  keys.add("output", &output, "folder for results.json and examples.jsonl; empty: a new folder outputs/eval-N");
  keys.add("context", &context, "the most tokens that the model sees at once, and the window for texts; 0: the model's own limit",
           at_least(0));
  keys.add("dtype", &dtype,
           "precision of activations and matmuls, as training.mixed_precision_param; auto: the fastest on this device; "
           "default: as rhea predict chooses",
           one_of({"float32", "bfloat16", "int16", "int8", "auto", "default"}));
  keys.add("device", &device, "where to compute; auto uses a GPU if there is one", one_of({"auto", "cpu", "cuda"}));
  keys.add("weights", &weights,
           "on several ranks: replicate each model on every rank, or shard it and gather one layer at a time, which is much "
           "slower; auto: shard if a model does not fit on a GPU",
           one_of({"auto", "shard", "replicate"}));
}

void TaskConfig::declare(KeyTable& keys) {
  keys.section("task", "Prompts built from records, as in lm-eval. Templates are Jinja over a record's fields");
  keys.add("prompt", &prompt, "template of the prompt; empty: read the dataset as finetune does");
  keys.add("answer", &answer, "template of the reference answer; with choices, the right one's text, letter or index from 0");
  keys.add("choices", &choices,
           "multiple choice: a template per choice, or one expression that gives the list, such as choices.text");
  keys.add("text", &text, "template of a document whose perplexity is measured, instead of prompt and answer");
  keys.add("replace", &replace,
           "pairs of a regular expression and its replacement ($1), applied to text after its bytes and words are counted");
  keys.add("description", &description, "template of what precedes the examples; with chat, the system prompt");
  keys.add("chat", &chat, "apply the model's chat template to the prompt");
  keys.add("few_shot", &few_shot, "solved examples to put before each prompt", between(0, 1000));
  keys.add("few_shot_path", &few_shot_path, "the dataset of these examples; empty: dataset.path");
  keys.add("few_shot_split", &few_shot_split, "their split; empty: dataset.split, or train for another few_shot_path");
  keys.add("sampler", &sampler,
           "random: the examples that lm-eval draws; first_n: the same first ones each time, which is faster",
           one_of({"random", "first_n"}));
  keys.add("stop", &stop, "strings that end a response, except inside its reasoning");
  keys.add("extract", &extract,
           "a regular expression: the answer is its first match in the response, or that match's capture group");
  keys.add("extract_last", &extract_last, "the same with the last match; with both keys, it gives the metric exact_match_last");
  keys.add("ignore", &ignore, "regular expressions whose matches are removed from answer and reference before comparing");
  keys.add("ignore_case", &ignore_case, "compare answer and reference in lower case");
}

void EvalConfig::declare(KeyTable& keys) {
  eval.declare(keys);
  declare_evaluation_data(dataset, keys);
  task.declare(keys);
}

void check(const EvalConfig& config) {
  if (config.eval.models.empty()) {
    fail_usage("eval.models is not set: name a model, as in rhea eval outputs/mine dataset.path=test.jsonl");
  }
  check_hosted_models(config);
  require_no_effect_lost(!config.eval.criterion.empty() && config.eval.judge.empty(), "eval.criterion", "eval.judge");
  require_no_effect_lost(!config.eval.reward_command.empty() && config.eval.reward != "auto", "eval.reward",
                         "an empty eval.reward_command");
  parse_output_kinds(config.dataset.output_kinds);
  if (config.dataset.path.empty()) {
    check_held_out_evaluation(config);
    return;
  }
  check_dataset(config.dataset);
  check_task(config);
}

void check(const EvaluatorConfig& config, const TrainConfig& training) {
  const EvaluatorConfig defaults;
  const bool selects = config.keep_best || config.patience > 0;
  const bool is_set = selects || config.freq > 0 || config.constrain || config.kind != defaults.kind ||
                      config.max_examples != defaults.max_examples || config.max_new_tokens != defaults.max_new_tokens ||
                      config.batch_size != defaults.batch_size;
  const bool trains_on_all = training.validation.share == 0;  // which repeats a run with all its other settings
  require_no_effect_lost(is_set && !trains_on_all && !(config.enable && training.validation.enable), "[eval]",
                         "eval.enable and validation.enable");
  require_no_effect_lost(config.patience > 0 && config.freq == 0, "eval.patience", "eval.freq");
  require_no_effect_lost(config.keep_best && config.freq == 0 && training.dataset.epochs == 1, "eval.keep_best",
                         "eval.freq or several dataset.epochs");
  require_no_effect_lost(config.metric != defaults.metric && !selects, "eval.metric", "eval.keep_best or eval.patience");
  require_no_effect_lost(config.kind == "completion", "eval.kind=completion", "task.prompt, which only rhea eval has");
}

}  // namespace rhea
