#include "rhea/eval/hosted/hosted_candidate.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/config/recipes/predict_config.h"
#include "rhea/core/error.h"
#include "rhea/core/hash.h"
#include "rhea/core/log.h"
#include "rhea/data/cache/cache_folder.h"
#include "rhea/eval/hosted/example_chats.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/scores/judge.h"
#include "rhea/eval/scores/structured_scores.h"
#include "rhea/eval/scores/task_progress.h"
#include "rhea/eval/scores/unscored.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/pretrained/tokenizer_files.h"
#include "rhea/tokenizers/training/train_bpe.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

constexpr const char* kStandInTemplate = R"({% if tools %}
<|im_start|>system
{{ tools | tojson }}<|im_end|>
{% endif %}
{% for message in messages %}
<|im_start|>{{ message.role }}
{{ message.content or '' }}{% for call in message.tool_calls or [] %}<tool_call>
{"name": {{ call.function.name | tojson }}, "arguments": {{ call.function.arguments | tojson }}}
</tool_call>{% endfor %}<|im_end|>
{% endfor %}
{% if add_generation_prompt %}
<|im_start|>assistant
{% endif %})";

DescribedModel stand_in_model(const std::string& address, const std::string& cache_folder) {
  constexpr std::int64_t kBytes = 256;
  const BpeTrainOptions options{.vocab_size = kBytes + 2, .special_tokens = {"<|im_end|>", "<|im_start|>"}, .threads = 1};
  const std::map<std::string, std::string> files = {
      {"tokenizer.json", train_bpe([](std::string& /*text*/) { return false; }, options)},
      {"tokenizer_config.json", R"({"eos_token": "<|im_end|>"})"},
      {"chat_template.jinja", kStandInTemplate}};
  return {.source = {.name = address, .tokenizer = store_tokenizer_files(files, cache_folder), .end_tokens = {0}}};
}

std::vector<Candidate> local_candidates(EvalConfig config) {
  const std::string first = config.eval.models.front();
  std::erase_if(config.eval.models, is_model_address);
  config.eval.with_base = false;
  if (!config.eval.models.empty()) {
    return build_candidates(config);
  }
  config.eval.models = {first};
  return build_candidates(config, {stand_in_model(first, config.dataset.cache_folder)});
}

// A hosted model writes JSON also where the local one has learned lines.
Candidate hosted_candidate(const std::string& address, const Candidate& local) {
  if (!has_responses(local.task)) {
    fail_usage("a hosted model only gives responses, but this task is of kind {}, which needs probabilities. Evaluate on chats",
               name_of(local.task.kind));
  }
  Candidate candidate{
      .name = address, .source = local.source, .tokenizer = load_tokenizer(local.source.tokenizer), .task = local.task};
  TaskOrigin origin = *local.task.matching.origin;
  origin.lines = nullptr;
  origin.training = nullptr;
  origin.is_trained.clear();
  candidate.task.matching.origin = std::make_shared<const TaskOrigin>(std::move(origin));
  return candidate;
}

std::filesystem::path saved_replies_of(const EvalConfig& config) {
  const std::string command = fmt::format("{} {} {}", config.eval.models, config.eval.judge, config.dataset.path);
  return std::filesystem::path(config.dataset.cache_folder) / fmt::format("replies-{:016x}.jsonl", xxh64(command));
}

void replace_system_prompt(const std::string& system, AskedChat& chat) {
  if (!chat.messages.empty() && string_field(chat.messages.front(), "role") == "system") {
    chat.messages.erase(chat.messages.begin());
  }
  chat.messages.insert(chat.messages.begin(), make_message("system", system));
}

// The schema of a single output describes bare text, which only Rhea can enforce.
std::string schema_of_table(const Task& task) {
  const bool has_object = task.matching.table != nullptr && task.matching.table->table.outputs.size() > 1;
  return has_object ? task.matching.response_schema : "";
}

// The task's own limit counts another model's tokens, and leaves no room for reasoning.
std::vector<ChatReply> ask_for_responses(const EvalConfig& config, const Candidate& candidate, const std::string& json_schema) {
  const Task& task = candidate.task;
  std::vector<AskedChat> chats = chats_of_examples(task, *candidate.tokenizer);
  if (!config.eval.system.empty()) {
    std::ranges::for_each(chats, std::bind_front(replace_system_prompt, config.eval.system));
  }
  HostedOptions options = hosted_options_of(config, candidate.name);
  options.max_new_tokens = config.eval.max_new_tokens;
  if (options.max_new_tokens == 0) {
    options.max_new_tokens = std::max(PredictConfig().max_new_tokens, task.example(0, kUnlimitedContext).max_new_tokens);
  }
  options.may_drop_schema = json_schema.empty();
  options.json_schema = json_schema.empty() ? schema_of_table(task) : json_schema;
  HostedClient client(std::move(options));
  TaskProgress progress(candidate.name);
  double done = 0;
  auto replies = client.ask(chats, [&] { progress.show(++done / static_cast<double>(chats.size())); });
  if (!replies) {
    fail("the evaluation of {} was interrupted. The same command asks only for the missing responses", candidate.name);
  }
  return std::move(*replies);
}

Outcome outcome_of_reply(const Candidate& candidate, const Judge& judge, std::int64_t i, const ChatReply& reply) {
  const Task& task = candidate.task;
  Outcome outcome = judge.outcome(task.example(i, kUnlimitedContext), {});
  outcome.text = reply.response.substr(0, AnswerMatcher(task.matching).find_stop(reply.response));
  if (reply.calls_tools) {
    outcome.text.insert(0, "[TOOL_CALLS]");  // which makes it one of the formats of tool_calls.h
  }
  outcome.is_cut_off = reply.is_cut_off;
  outcome.generated = candidate.tokenizer->encode(outcome.text);
  if (!reply.is_cut_off) {
    outcome.generated.push_back(task.end_tokens.empty() ? 0 : task.end_tokens.back());
  }
  judge.judge_text(outcome);
  return outcome;
}

}  // namespace

void check_addresses(const EvalConfig& config) {
  std::vector<std::string> addresses = config.eval.models;
  addresses.push_back(config.eval.judge);
  std::erase_if(addresses, [](const std::string& name) { return !is_model_address(name); });
  require_one_host_per_key(addresses);
}

std::vector<Candidate> build_candidates_with_hosted(const EvalConfig& config) {
  std::vector<Candidate> local = local_candidates(config);
  std::vector<Candidate> candidates;
  for (const std::string& name : config.eval.models) {
    candidates.push_back(is_model_address(name) ? hosted_candidate(name, local.front()) : Candidate());
  }
  if (is_hosted(local.front())) {
    candidates.front().tokenizer = std::move(local.front().tokenizer);  // the tasks refer to that of the stand-in
  }
  auto next = local.begin();
  for (Candidate& candidate : candidates) {
    if (!is_hosted(candidate)) {
      candidate = std::move(*next++);
    }
  }
  return candidates;
}

HostedOptions hosted_options_of(const EvalConfig& config, const std::string& address) {
  prepare_cache(config.dataset.cache_folder);
  return {.address = address, .saved_replies = saved_replies_of(config), .concurrency = config.eval.batch_size};
}

void forget_replies(const EvalConfig& config) {
  std::error_code ignored;
  std::filesystem::remove(saved_replies_of(config), ignored);
}

HostedOutcomes run_hosted_task(const EvalConfig& config, const Candidate& candidate, const std::string& json_schema) {
  const std::vector<ChatReply> replies = ask_for_responses(config, candidate, json_schema);
  const Judge judge(candidate.task);
  HostedOutcomes result;
  std::vector<std::string> problems;
  for (const ChatReply& reply : replies) {
    result.outcomes.push_back(outcome_of_reply(candidate, judge, std::ssize(result.outcomes), reply));
    if (!reply.problem.empty()) {
      problems.push_back(reply.problem);
      result.outcomes.back().scores[kUnscored] = 1;
    }
  }
  if (problems.size() == replies.size()) {
    forget_replies(config);
    fail("{} gave no response: {}", candidate.name, problems.front());
  }
  add_structured_scores(candidate.task, result.outcomes);
  if (!problems.empty()) {
    result.caveat = fmt::format("{}: {} of {} requests got no response, and are scored as empty ones. The first: {}",
                                candidate.name, problems.size(), replies.size(), problems.front());
  }
  return result;
}

}  // namespace rhea
