// Builds the task of one model for `rhea eval`.
#include "rhea/chat/answer_end.h"
#include "rhea/chat/find_template.h"
#include "rhea/chat/response_format.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/log_details.h"
#include "rhea/data/loader/leaked_examples.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/eval/candidates.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/run_settings.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/eval/table_lines.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/eval/tasks/document_task.h"
#include "rhea/eval/tasks/logged_schemas.h"
#include "rhea/eval/tasks/template_task.h"
#include "rhea/pretrained/inference_defaults.h"
#include "rhea/pretrained/recorded_prompt.h"
#include "rhea/train/build_dataset.h"
#include "rhea/train/builders/dataset.h"

namespace rhea {
namespace {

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
    const DatasetConfig& data = config.dataset;
    if (data.thinking != "auto" || !(data.system_prompt + data.tools + data.chat_template_kwargs).empty()) {
      fail_usage(
          "dataset.thinking, system_prompt, tools and chat_template_kwargs would have no effect: they need task.chat=true");
    }
    return template_task(config, prompter);
  }
  const DatasetConfig prompted = with_recorded_prompt(config.dataset, source);
  const ChatTemplate chat = find_chat_template(prompted.chat_template, source.tokenizer, "dataset.chat_template");
  read_template_kwargs(prompted.chat_template_kwargs, "dataset.chat_template_kwargs", chat);  // rejects what has no effect
  PromptSettings settings;
  copy_prompt_settings(prompted, settings);
  if (prompted.thinking == kThinkingVerbatim && source.thinking.starts_with(kThinkingVerbatim)) {
    settings.thinking = source.thinking;
  }
  prompter.chat = std::make_shared<const ChatTemplate>(with_prompt_settings(chat, settings, source.tokenizer));
  prompter.chat_input = {.messages = {},
                         .variables = special_token_variables(tokenizer, source.tokenizer),
                         .now = parse_chat_date(prompted.chat_date)};
  prompter.tools = [json = prompted.tools] { return read_default_tools(json, "dataset.tools"); };
  const AnswerEnd end = find_answer_end(*prompter.chat, tokenizer, prompter.chat_input.variables);
  TaskConfig matching = config.task;
  add_answer_end(end, prompter.end_tokens, matching);
  if (end.token && !end.text.empty()) {  // either ends an answer
    matching.stop.push_back(end.text);
  }
  Task task = template_task(config, prompter);
  task.format = std::make_shared<const ResponseFormat>(ResponseFormat::of(chat, prompter.chat_input));
  if (has_responses(task)) {
    task.matching = std::move(matching);
  }
  return task;
}

void warn_of_other_prompts(const DatasetConfig& dataset, const Pretrained& source) {
  if (!source.system_prompt.empty() && common_system_prompt(dataset).value_or(dataset.system_prompt) != source.system_prompt) {
    log_warning("{} was fine-tuned with another system prompt than these examples have, which may lower its scores: {:?}",
                source.name, source.system_prompt);
  }
}

Task build_corpus_task(const EvalConfig& config, const Pretrained& source, const Tokenizer& tokenizer, bool splits = true) {
  if (config.task.few_shot > 0 || config.task.chat || !config.task.description.empty()) {
    fail_usage("task.few_shot, task.chat and task.description need task.prompt and task.answer");
  }
  const std::string format = resolve_format(config.dataset).format;
  DataLoaderOptions options;
  options.pairs = format.starts_with("preference");
  DatasetConfig data = config.dataset;
  data.streaming = false;
  const DetailScope details;
  const Dataset dataset = build_dataset(data, tokenizer);
  if (config.held_out && splits) {
    options = with_split(options, Split::kHeldOut, data, *config.held_out, dataset.corpora, tokenizer);
  }
  exclude_records(dataset.corpora, spec_of(data).unscored_records, options);
  std::vector<std::int32_t> end_tokens = source.end_tokens;
  TaskConfig matching = config.task;
  AnswerEnd end;
  if (format == "chat" || format == "prompt") {
    const ChatTemplate chat = find_chat_template(config.dataset.chat_template, tokenizer.file(), "dataset.chat_template");
    end = find_answer_end(chat, tokenizer, special_token_variables(tokenizer, tokenizer.file()));
    add_answer_end(end, end_tokens, matching);
    warn_of_other_prompts(config.dataset, source);
  } else if (format == "instruct" || format.starts_with("preference_text")) {
    options.bos_id = dataset.framing.add_bos ? tokenizer.bos_id() : std::nullopt;
    options.eos_id = tokenizer.eos_id();
    add_answer_end({.token = options.eos_id, .text = {}}, end_tokens, matching);
  }
  DocumentScoring scoring = document_scoring(config.dataset, tokenizer);
  scoring.framing = config.held_out ? TextFraming::kLoader : TextFraming::kLmEval;
  if (config.held_out) {  // framed as the run did, so that the scores are those of its own evaluation
    options.bos_id = dataset.framing.add_bos ? tokenizer.bos_id() : std::nullopt;
    options.eos_id = dataset.framing.add_eos ? tokenizer.eos_id() : std::nullopt;
  }
  Task task = document_task(dataset.corpora, options, tokenizer, config.eval, end_tokens, scoring);
  task.dataset += config.held_out ? " (held out)" : "";
  log_identical_pairs(dataset.corpora, options);
  task.matching = std::move(matching);
  end_responses_with_text(task, end.text);
  task.origin = std::make_shared<const TaskOrigin>(TaskOrigin{.dataset = data, .corpora = dataset.corpora});
  score_lines_as_json(task, config.eval, config.dataset, dataset.corpora, tokenizer);
  set_table_decoding(task, config.eval, config.dataset, tokenizer);
  task.keeps_prompts = format == "prompt";  // as in rollouts
  task = with_answer_lists(std::move(task), config.dataset);
  use_logged_schemas(task, config.dataset, dataset.corpora, tokenizer);
  return task;
}

}  // namespace

Task build_task(const EvalConfig& config, const Pretrained& source, const Tokenizer& tokenizer) {
  Task task =
      has_task_templates(config) ? build_template_task(config, source, tokenizer) : build_corpus_task(config, source, tokenizer);
  if (has_task_templates(config) && has_responses(task)) {
    score_lines_as_json(task, config.eval, config.dataset, /*corpora=*/{}, tokenizer);
  }
  check_generation_settings(task, config.eval);
  return task;
}

Task build_unsplit_task(EvalConfig config, const Pretrained& source, const Tokenizer& tokenizer) {
  if (has_task_templates(config)) {
    return build_task(config, source, tokenizer);
  }
  config.eval.max_examples = 0;
  return build_corpus_task(config, source, tokenizer, /*splits=*/false);
}

}  // namespace rhea
