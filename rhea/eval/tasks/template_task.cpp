#include "rhea/eval/tasks/template_task.h"

#include "rhea/chat/harmony.h"
#include "rhea/chat/messages.h"
#include "rhea/chat/prompt.h"
#include "rhea/core/error.h"
#include "rhea/core/text.h"
#include "rhea/eval/tasks/few_shot.h"
#include "rhea/eval/tasks/task_records.h"
#include "rhea/tokenizers/text/regex.h"
#include "rhea/tokenizers/text/unicode.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

constexpr std::int64_t kLmEvalNewTokens = 256;

std::vector<std::int32_t> encode_prompt(const Prompter& prompter, std::string_view text) {
  const Tokenizer& tokenizer = *prompter.tokenizer;
  std::vector<std::int32_t> tokens;
  if (prompter.chat) {
    std::ranges::transform(tokenizer.encode_located(text), std::back_inserter(tokens), &LocatedToken::id);
  } else {
    tokens = tokenizer.encode(text);
  }
  const auto prefix = tokenizer.bos_id() ? tokenizer.bos_id() : tokenizer.eos_id();
  if (prefix && (tokens.empty() || (prompter.adds_bos && tokens.front() != *prefix))) {
    tokens.insert(tokens.begin(), *prefix);
  }
  return tokens;
}

// lm-eval's rule: white space that ends the context is scored, and the continuation's tokens are those of the joined text.
Continuation encode_pair(const Prompter& prompter, const std::string& context, const std::string& continuation) {
  std::string_view stripped = context;
  while (!stripped.empty() && is_white_space(last_character(stripped).code)) {
    stripped.remove_suffix(last_character(stripped).bytes.size());
  }
  std::vector<std::int32_t> tokens = encode_prompt(prompter, stripped);
  const std::int64_t score_from = std::ssize(tokens);
  const std::vector<std::int32_t> joined = encode_prompt(prompter, context + continuation);
  const std::int64_t skipped = stripped.empty() && !prompter.adds_bos ? 0 : score_from;
  if (std::ssize(joined) <= skipped) {
    fail("the answer {:?} adds no token to its prompt, so it cannot be scored", continuation);
  }
  tokens.insert(tokens.end(), joined.begin() + skipped, joined.end());
  return {.tokens = std::move(tokens), .score_from = score_from};
}

// A prompt such as "Which is right?" asks something else with other choices.
bool is_same_question(const TaskRecord& a, const TaskRecord& b) {
  return trimmed(a.prompt) == trimmed(b.prompt) && std::ranges::is_permutation(a.choices, b.choices);
}

class TemplateExamples {
 public:
  TemplateExamples(const EvalConfig& config, Prompter prompter)
      : config_(config),
        prompter_(std::move(prompter)),
        records_(read_task_records(config.dataset, config.task)),
        indices_(sample_indices(std::ssize(records_), config.eval.max_examples)) {
    for (std::size_t i = 0; i < config.task.replace.size(); i += 2) {
      replacements_.emplace_back(Regex(config.task.replace[i]), config.task.replace[i + 1]);
    }
    draw_shots();
  }

  [[nodiscard]] std::int64_t size() const { return std::ssize(indices_); }
  [[nodiscard]] const std::vector<TaskRecord>& records() const { return records_; }
  [[nodiscard]] std::string delimiter() const { return prompter_.chat ? "" : " "; }

  [[nodiscard]] Example example(std::int64_t i, TaskKind kind, std::int64_t context) const {
    const TaskRecord& record = records_[indices_[i]];
    Example example = kind == TaskKind::kText ? document(record, context) : question(record, prompt(i, kind), kind);
    example.index = indices_[i];
    return example;
  }

 private:
  void draw_shots() {
    const TaskConfig& task = config_.task;
    DatasetConfig source = config_.dataset;
    if (!task.few_shot_path.empty() && source.path != std::vector{task.few_shot_path}) {
      source.path = {task.few_shot_path};
      source.split = source.subset = "";
    }
    source.split = task.few_shot_split.empty() ? source.split : task.few_shot_split;
    const bool is_own_pool = source.path == config_.dataset.path && source.split == config_.dataset.split;
    other_pool_ = is_own_pool ? std::vector<TaskRecord>() : read_task_records(source, task);
    FewShotSampler sampler(std::ssize(pool()), task.few_shot, task.sampler == "random");
    for (const std::int64_t index : indices_) {
      const auto is_same = [&](std::int64_t shot) { return is_same_question(pool()[shot], records_[index]); };
      shots_.push_back(is_own_pool ? sampler.next(is_same) : sampler.next_from_other(is_same));
    }
  }

  [[nodiscard]] const std::vector<TaskRecord>& pool() const { return other_pool_.empty() ? records_ : other_pool_; }

  [[nodiscard]] std::string prompt(std::int64_t i, TaskKind kind) const {
    const TaskRecord& record = records_[indices_[i]];
    if (!prompter_.chat) {
      std::string text = record.description;
      for (const std::int64_t shot : shots_[i]) {
        text += pool()[shot].prompt + " " + pool()[shot].answer + "\n\n";
      }
      return text + record.prompt;
    }
    std::vector<jinja::Value> messages;
    if (!record.description.empty()) {
      messages.push_back(make_message("system", record.description));
    }
    for (const std::int64_t shot : shots_[i]) {
      messages.insert(messages.end(),
                      {make_message("user", pool()[shot].prompt), make_message("assistant", pool()[shot].answer)});
    }
    messages.push_back(make_message("user", record.prompt));
    ChatInput input = prompter_.chat_input;
    input.messages = jinja::Value::list(std::move(messages));
    std::string text = build_prompt(*prompter_.chat, std::move(input));
    if (kind == TaskKind::kMultipleChoice || kind == TaskKind::kCompletion || config_.eval.constrain) {
      text += harmony::answer_header(prompter_.chat->source());  // the given answers follow at once
    }
    return text;
  }

  [[nodiscard]] Example document(const TaskRecord& record, std::int64_t context) const {
    std::string text = record.prompt;
    for (const auto& [pattern, replacement] : replacements_) {
      text = pattern.replace_all(text, replacement);
    }
    return text_example(record.prompt, prompter_.tokenizer->encode(text), *prompter_.tokenizer, context);
  }

  [[nodiscard]] Example question(const TaskRecord& record, const std::string& text, TaskKind kind) const {
    Example example{.question = record.prompt,
                    .reference = std::string(trimmed(record.answer)),
                    .choices = record.choices,
                    .gold = record.gold,
                    .tools = prompter_.tools};
    if (!record.answer_list.empty() && kind == TaskKind::kGeneration) {
      example.reference = record.answer_list;
    }
    for (const std::string& choice : record.choices) {
      example.scored.push_back(encode_pair(prompter_, text, delimiter() + choice));
    }
    if (kind == TaskKind::kCompletion) {
      example.scored.push_back(encode_pair(prompter_, text, record.answer));
    } else if (kind != TaskKind::kMultipleChoice) {
      example.prompt = encode_prompt(prompter_, text);
      example.max_new_tokens = config_.eval.max_new_tokens > 0 ? config_.eval.max_new_tokens : kLmEvalNewTokens;
    }
    return example;
  }

  EvalConfig config_;
  Prompter prompter_;
  std::vector<TaskRecord> records_, other_pool_;
  std::vector<std::int64_t> indices_;
  std::vector<std::vector<std::int64_t>> shots_;  // per example: indices into pool()
  std::vector<std::pair<Regex, std::string>> replacements_;
};

// After a plain prompt, a label ends with a line break, as in the few-shot examples.
void add_template_labels(Task& task, const TemplateExamples& examples, const EvalConfig& config, const Prompter& prompter) {
  const bool extracts = !(config.task.extract + config.task.extract_last).empty();
  const bool has_lists = !config.eval.constrain && !task.has_literal_references;
  if ((extracts || has_lists) && config.eval.kind == "auto") {
    return;
  }
  const auto reference = [&examples](std::int64_t i) { return std::string(trimmed(examples.records()[i].answer)); };
  const Prompter plain{.tokenizer = prompter.tokenizer};
  for (const auto& [label, i] : find_labels(config.eval, std::ssize(examples.records()), reference)) {
    std::vector<std::int32_t>& tokens = task.labels[label];
    if (prompter.chat && !task.end_tokens.empty()) {
      tokens = prompter.tokenizer->encode(label);
      tokens.push_back(task.end_tokens.back());
      continue;
    }
    const Continuation pair = encode_pair(plain, ":", " " + label + "\n");
    tokens.assign(pair.tokens.begin() + pair.score_from, pair.tokens.end());
  }
  if (!task.labels.empty()) {
    task.kind = TaskKind::kLabels;
  }
}

TaskKind template_kind(const EvalConfig& config) {
  if (!config.task.text.empty()) {
    return TaskKind::kText;
  }
  if (config.eval.kind == "completion") {
    return TaskKind::kCompletion;
  }
  return config.task.choices.empty() ? TaskKind::kGeneration : TaskKind::kMultipleChoice;
}

}  // namespace

Task template_task(const EvalConfig& config, const Prompter& prompter) {
  if (config.eval.kind == "completion" && !config.task.choices.empty()) {
    fail_usage("eval.kind=completion scores one answer: leave out task.choices");
  }
  const auto examples = std::make_shared<const TemplateExamples>(config, prompter);
  Task task{.kind = template_kind(config),
            .dataset = fmt::to_string(fmt::join(config.dataset.path, ", ")),
            .size = examples->size(),
            .constrain = config.eval.constrain,
            .end_tokens = prompter.end_tokens,
            .matching = config.task};
  task.has_literal_references =
      std::ranges::all_of(examples->records(), [](const TaskRecord& record) { return record.answer_list.empty(); });
  if (task.kind == TaskKind::kGeneration) {
    add_template_labels(task, *examples, config, prompter);
    if (task.matching.stop.empty() && !prompter.chat) {
      task.matching.stop = {"\n\n"};  // lm-eval's default
    }
  }
  task.example = [examples, kind = task.kind](std::int64_t i, std::int64_t context) {
    return examples->example(i, kind, context);
  };
  return task;
}

}  // namespace rhea
