#include "rhea/eval/hosted/hosted_candidate.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/thought_marks.h"
#include "rhea/chat/tool_calls.h"
#include "rhea/config/recipes/predict_config.h"
#include "rhea/core/error.h"
#include "rhea/core/hash.h"
#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/core/text.h"
#include "rhea/data/cache/cache_folder.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/eval/hosted/example_chats.h"
#include "rhea/eval/hosted/hosted_client.h"
#include "rhea/eval/hosted/saved_replies.h"
#include "rhea/eval/hosted/task_briefing.h"
#include "rhea/eval/matching/json_answer.h"
#include "rhea/eval/pictures/picture_task.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/run_settings.h"
#include "rhea/eval/scores/column_scores.h"
#include "rhea/eval/scores/judge.h"
#include "rhea/eval/scores/run_task.h"
#include "rhea/eval/scores/structured_scores.h"
#include "rhea/eval/scores/task_progress.h"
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
  if (has_pictures(local.task, *local.tokenizer)) {
    fail_usage("Rhea sends no pictures to a hosted model, so it cannot score {} on this data", address);
  }
  if (!has_responses(local.task)) {
    fail_usage("a hosted model only gives responses, but this task is of kind {}, which needs probabilities. Evaluate on chats",
               name_of(local.task.kind));
  }
  Candidate candidate{
      .name = address, .source = local.source, .tokenizer = load_tokenizer(local.source.tokenizer), .task = local.task};
  if (const auto& training = local.task.origin->training; local.task.kind == TaskKind::kLabels && training != nullptr) {
    candidate.task.labels.insert(training->all.labels.begin(), training->all.labels.end());  // which the examples may lack
  }
  TaskOrigin& origin = own_copy(candidate.task.origin);
  origin.lines = nullptr;
  origin.training = nullptr;
  if (candidate.task.response_schema.empty()) {
    candidate.task.response_schema = schema_of_table_rows(local.task);  // under which a null equals a missing key
  }
  return candidate;
}

// Only the same command finds them. It takes over those that are stored under its models and data alone.
std::filesystem::path saved_replies_of(const EvalConfig& config) {
  const EvalSection& eval = config.eval;
  const std::filesystem::path folder = cache_for(private_inputs_of(config), config.dataset.cache_folder);
  const auto file_of = [&folder](const std::string& text) { return folder / fmt::format("replies-{:016x}.jsonl", xxh64(text)); };
  const std::string subject = fmt::format("{} {} {}", eval.models, eval.judge, config.dataset.path);
  const std::vector<std::string> texts = {eval.output,     eval.system,          eval.schema,       eval.criterion,
                                          eval.extra_body, config.dataset.split, config.task.prompt};
  std::filesystem::path file =
      file_of(fmt::format("{} {} {} {} {}", subject, texts, config.dataset.column_map, eval.max_examples, eval.max_new_tokens));
  std::error_code none_is_stored;
  std::filesystem::rename(file_of(subject), file, none_is_stored);
  return file;
}

void replace_system_prompt(const std::string& system, AskedChat& chat) {
  if (!chat.messages.empty() && string_field(chat.messages.front(), "role") == "system") {
    chat.messages.erase(chat.messages.begin());
  }
  chat.messages.insert(chat.messages.begin(), make_message("system", system));
}

std::vector<AskedChat> briefed_chats(const EvalConfig& config, const Candidate& candidate, const std::string& json_schema) {
  constexpr std::size_t kShownBytes = 400;
  std::vector<AskedChat> chats = chats_of_examples(candidate.task, *candidate.tokenizer);
  for (AskedChat& chat : chats) {
    if (!config.eval.system.empty()) {
      replace_system_prompt(config.eval.system, chat);
    }
    if (!json_schema.empty()) {
      chat.json_schema = json_schema;
    }
  }
  add_task_briefing(candidate.task, chats);
  if (const auto told = std::ranges::find_if_not(chats, &std::string::empty, &AskedChat::instruction); told != chats.end()) {
    log_info("{} is told the task: {:?}", candidate.name, shortened(told->instruction, kShownBytes));
  }
  return chats;
}

// The task's own limit counts another model's tokens, and leaves no room for reasoning.
std::vector<ChatReply> ask_for_responses(const EvalConfig& config, const Candidate& candidate, const std::string& json_schema) {
  const std::vector<AskedChat> chats = briefed_chats(config, candidate, json_schema);
  HostedOptions options = hosted_options_of(config, candidate.name);
  options.request.max_new_tokens = config.eval.max_new_tokens;
  if (config.eval.max_new_tokens == 0) {
    options.request.max_new_tokens =
        std::max(PredictConfig().max_new_tokens, candidate.task.example(0, kUnlimitedContext).max_new_tokens);
  }
  HostedClient client(std::move(options));
  TaskProgress progress(candidate.name);
  double done = 0;
  auto replies = client.ask(chats, [&] { progress.show(++done / static_cast<double>(chats.size())); });
  if (!replies) {
    fail("the evaluation of {} was interrupted. The same command asks only for the missing responses", candidate.name);
  }
  if (const auto first = std::ranges::find_if(*replies, &ChatReply::is_outage); first != replies->end()) {
    fail("{} of {} requests to {} have failed ({}), which would lower its scores. The same command asks only for those",
         std::ranges::count_if(*replies, &ChatReply::is_outage), replies->size(), candidate.name, first->problem);
  }
  return std::move(*replies);
}

Outcome outcome_of_reply(const Candidate& candidate, const Judge& judge, std::int64_t i, const ChatReply& reply) {
  const Task& task = candidate.task;
  Outcome outcome = judge.outcome(task.example(i, kUnlimitedContext), {});
  outcome.text = reply.response.substr(0, AnswerMatcher(task.matching).find_stop(reply.response));
  if (const std::size_t length = reasoning_length(outcome.text); length > 0) {  // as response_text() reads the reference
    outcome.text = std::string(trimmed(std::string_view(outcome.text).substr(length)));
  }
  outcome.text += write_tool_calls(reply.tool_calls);
  outcome.is_cut_off = reply.is_cut_off;
  outcome.generated = candidate.tokenizer->encode(outcome.text);
  if (!reply.is_cut_off) {
    outcome.generated.push_back(task.end_tokens.empty() ? 0 : task.end_tokens.back());
  }
  judge.judge_text(outcome);
  return outcome;
}

// Unlike a fine-tuned model, a hosted one has seen no example of the form.
bool has_other_form(const Task& task, const Outcome& outcome) {
  if (task.table != nullptr && has_unreadable_amount(task.table->table, outcome)) {
    return true;
  }
  const bool lacks_json = outcome.scores.contains("valid_json") && outcome.scores.at("valid_json") == 0;
  if (lacks_json && read_json_answer(without_code_fence(outcome.reference))) {
    return true;
  }
  return outcome.text != outcome.reference && trimmed(without_code_fence(outcome.text)) == outcome.reference;
}

// Returns an empty text if the reply can be scored.
std::string why_unusable(const Task& task, const ChatReply& reply, const Outcome& outcome) {
  if (outcome.correct && !reply.response.empty()) {
    return {};
  }
  if (!reply.problem.empty()) {
    return reply.problem;
  }
  if (reply.is_cut_off) {
    return "cut off at eval.max_new_tokens";
  }
  if (reply.tool_calls.empty() && has_other_form(task, outcome)) {
    return "the reply has a code fence or other text, unlike its reference. Ask for the form with eval.system or eval.schema";
  }
  return {};
}

// Silence makes no tool call, which would match a reference that makes none.
void count_silence_as_wrong(Outcome& outcome) {
  if (!outcome.text.empty() || outcome.reference.empty()) {
    return;
  }
  outcome.correct = false;
  for (const char* name : {"tool_call_match", "right_tool", "valid_tool_call"}) {
    if (const auto score = outcome.scores.find(name); score != outcome.scores.end()) {
      score->second = 0;
    }
  }
}

// Returns their problems. A response in the wrong form, or a part of one, does not show that the model lacks the answer.
std::vector<std::string> mark_unusable(const Task& task, std::span<const ChatReply> replies, std::span<Outcome> outcomes) {
  std::vector<std::string> problems;
  for (std::size_t i = 0; i < replies.size(); ++i) {
    if (std::string problem = why_unusable(task, replies[i], outcomes[i]); !problem.empty()) {
      problems.push_back(std::move(problem));
      outcomes[i].scores[kUnscored] = 1;
      count_silence_as_wrong(outcomes[i]);
    }
  }
  return problems;
}

}  // namespace

void check_addresses(const EvalConfig& config) {
  std::vector<std::string> addresses = config.eval.models;
  addresses.push_back(config.eval.judge);
  std::erase_if(addresses, [](const std::string& name) { return !is_model_address(name); });
  require_one_server_per_key(addresses);
  read_extra_body(config.eval.extra_body, "eval.extra_body");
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
  const std::filesystem::path saved = saved_replies_of(config);
  if (are_replies_older(saved, std::chrono::weeks(1))) {
    log_info("the replies in {} are more than a week old, and are asked for again", saved.string());
    std::filesystem::remove(saved);
  }
  return {.address = address,
          .saved_replies = saved,
          .concurrency = config.eval.batch_size,
          .request = {.extra_body = read_extra_body(config.eval.extra_body, "eval.extra_body")}};
}

void forget_replies(const EvalConfig& config) {
  const std::filesystem::path saved = saved_replies_of(config);
  take_incomplete_mark(saved);
  std::error_code ignored;
  std::filesystem::remove(saved, ignored);
}

HostedOutcomes run_hosted_task(const EvalConfig& config, const Candidate& candidate, const std::string& json_schema) {
  std::vector<ChatReply> replies = ask_for_responses(config, candidate, json_schema);
  if (std::ranges::all_of(replies, [](const ChatReply& reply) { return reply.response.empty() && reply.tool_calls.empty(); })) {
    fail("{} gave no response: {}", candidate.name, replies.front().problem);
  }
  if (config.eval.schema.empty()) {
    respell_table_rows(candidate.task, replies);
  }
  const Judge judge(candidate.task);
  HostedOutcomes result;
  for (const ChatReply& reply : replies) {
    result.outcomes.push_back(outcome_of_reply(candidate, judge, std::ssize(result.outcomes), reply));
  }
  add_structured_scores(candidate.task, result.outcomes);
  if (const std::vector<std::string> problems = mark_unusable(candidate.task, replies, result.outcomes); !problems.empty()) {
    result.caveat = fmt::format("{}: {} of {} requests got no response that could be used. The first: {}", candidate.name,
                                problems.size(), replies.size(), problems.front());
  }
  return result;
}

}  // namespace rhea
