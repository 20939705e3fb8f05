#include "rhea/serve/api_request.h"

#include "rhea/chat/harmony.h"
#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/coverage.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/normalize/normalize_message.h"
#include "rhea/core/failure.h"
#include "rhea/core/log.h"
#include "rhea/core/text.h"
#include "rhea/data/pictures/picture_records.h"
#include "rhea/serve/parameters.h"
#include "rhea/serve/pictures/uploads.h"
#include "rhea/serve/predict/trained_task.h"
#include "rhea/serve/structured/request_shape.h"
#include "rhea/serve/table/row_requests.h"

#include <algorithm>
#include <array>
#include <limits>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace rhea::serve {
namespace {

using Tokens = std::vector<std::int32_t>;

constexpr std::int64_t kMaxSequences = 256, kMaxTopLogprobs = 20, kMaxLogprobs = 1'000'000, kDefaultTextTokens = 16;
constexpr std::size_t kMaxStops = 32, kMaxStopBytes = 256, kMaxGuidedChoices = 1024;
constexpr std::size_t kMaxSequenceBytes = std::size_t{80} << 20U;  // guided_choice alone can reach 70
constexpr auto kReasoningEfforts = std::to_array<std::string_view>({"none", "minimal", "low", "medium", "high", "xhigh", "max"});

struct ChatPrompt : RowPrompt {
  std::shared_ptr<const Grammar> grammar = nullptr;  // of a response that is no row of a table
};

void reject_long_text(std::string_view field, const ServedModel& model, std::string_view text) {
  if (exceeds_context(model, text)) {
    reject_parameter(field,
                     fmt::format("the prompt of {} bytes has more tokens than the maximum context length, which is {}{}",
                                 text.size(), model.context, cache_limit_note(model)),
                     "context_length_exceeded");
  }
}

void limit_sequences(std::int64_t count) {
  if (count > kMaxSequences) {
    reject_parameter("prompt", fmt::format("the number of prompts times n may be at most {}", kMaxSequences));
  }
}

std::size_t bytes_of_sequence(const Request& sequence) {
  std::size_t bytes = std::span(sequence.prompt).size_bytes() + std::span(sequence.logit_bias).size_bytes();
  for (const Tokens& choice : sequence.choices) {
    bytes += sizeof(Tokens) + std::span(choice).size_bytes();
  }
  return bytes;
}

std::vector<std::string> read_stop_strings(const JsonView& stop) {
  std::vector<std::string> strings;
  for (const JsonView& item : stop.is_string() ? std::vector{stop} : stop.items()) {
    if (item.string().size() > kMaxStopBytes || strings.size() == kMaxStops) {
      reject_parameter("stop", fmt::format("expected at most {} strings of at most {} bytes", kMaxStops, kMaxStopBytes));
    }
    if (!item.string().empty()) {
      strings.emplace_back(item.string());
    }
  }
  return strings;
}

OutputOptions read_output_options(Endpoint endpoint, const JsonView& body) {
  return {.endpoint = endpoint,
          .stream = body.boolean("stream", false),
          .stream_usage = body.has("stream_options") && body["stream_options"].boolean("include_usage", false),
          .echo = body.boolean("echo", false),
          .logprobs = endpoint == Endpoint::kChat ? body.boolean("logprobs", false) : body.has("logprobs"),
          .skip_special_tokens = body.boolean("skip_special_tokens", true),
          .stop = body.has("stop") ? read_stop_strings(body["stop"]) : std::vector<std::string>(),
          .parallel_tool_calls = body.boolean("parallel_tool_calls", true)};
}

void check_reasoning_effort(const JsonView& body) {
  if (body.has("reasoning_effort") && std::ranges::count(kReasoningEfforts, body["reasoning_effort"].string()) == 0) {
    reject_parameter("reasoning_effort", fmt::format("expected one of {}", fmt::join(kReasoningEfforts, ", ")),
                     "unsupported_value");
  }
}

// None leaves it to the template, which has the fine-tune's tools; an empty list switches those off.
jinja::Value tools_in_prompt(const JsonView& body, const ServedModel& model, const OutputOptions& output) {
  if (body.has("tools") && !output.tool_names.empty()) {
    return read_tools(body["tools"]);
  }
  const bool wants_none = body.has("tools") || (body.has("tool_choice") && body["tool_choice"].to_json() == R"("none")");
  return wants_none && !model.tools.empty() ? jinja::Value::list({}) : jinja::Value();
}

// Some templates have roles of their own, such as Llama's "ipython".
void check_request_role(const JsonView& role, std::string_view template_source) {
  const std::string_view name = role.string();
  const auto is_quoted_by = [&](char quote) {
    return template_source.find(fmt::format("{0}{1}{0}", quote, name)) != std::string_view::npos;
  };
  if (canonical_role(name).empty() && (name.empty() || !(is_quoted_by('"') || is_quoted_by('\'')))) {
    role.refuse("expected system, developer, user, assistant or tool, got {:?}", name);
  }
}

void check_request_content(const JsonView& message) {
  if (!message.has("content")) {
    const bool has_calls = message.has("tool_calls") && message["tool_calls"].to_json() != "[]";
    if (!has_calls && !message.has("function_call")) {
      message.refuse(R"(expected "content" or "tool_calls")");
    }
    return;
  }
  const JsonView content = message["content"];
  const std::string_view role = canonical_role(message["role"].string());
  const bool is_text_role = role == "system" || role == "user" || role == "assistant";  // a tool may return any JSON
  if (is_text_role && !content.is_string() && !content.is_array()) {
    content.refuse("expected a string or a list of content parts");
  }
}

// Throws Error for content of the wrong type, and for a role that neither Rhea nor the template's source knows.
std::vector<jinja::Value> read_request_messages(const JsonView& list, std::string_view template_source) {
  for (const JsonView& message : list.items()) {
    if (message.is_object() && message.has("role")) {
      check_request_role(message["role"], template_source);
      check_request_content(message);
    }
  }
  return read_messages(list);
}

std::vector<jinja::Value> read_messages_with_pictures(const JsonView& body, const ServedModel& model, Uploads& uploads) {
  if (!sees_pictures(model)) {
    return read_request_messages(body["messages"], model.chat->source());
  }
  std::string json =
      fmt::format(R"({{"messages":{}}})", with_tagged_parts(body["messages"], std::bind_front(&Uploads::add, &uploads)));
  JsonParser parser;
  return read_request_messages(parser.parse(body.file(), json)["messages"], model.chat->source());
}

// A template may have no switch for reasoning, so the prompt itself begins the answer. gpt-oss's header would rule out a call.
bool begins_answer(const JsonView& body, const ChatFormat& chat, const OutputOptions& output) {
  const bool skips_reasoning = body.string("reasoning_effort", "") == "none";
  if (!harmony::is_template(chat.source())) {
    return skips_reasoning;
  }
  return body.has("guided_choice") || (skips_reasoning && output.tool_names.empty());
}

std::string system_text(const ServedModel& model, const std::vector<jinja::Value>& messages) {
  std::string text;
  for (const jinja::Value& message : messages) {
    text += string_field(message, "role") == "system" ? content_text(message) + "\n" : "";
  }
  return text.empty() ? model.system_prompt : text;
}

// A call that is required needs no description, since a grammar leads the model through it.
void reject_dropped_tools(const JsonView& body, const ServedModel& model, const std::vector<jinja::Value>& messages,
                          std::string_view prompt, const std::vector<std::string>& names) {
  const bool is_required = body.has("tool_choice") && body["tool_choice"].to_json() != R"("auto")";
  const std::string system = system_text(model, messages);
  if (is_required ||
      std::ranges::all_of(names, [&](const std::string& name) { return system.find(name) != std::string::npos; })) {
    return;
  }
  const jinja::Value no_tools = model.tools.empty() ? jinja::Value() : jinja::Value::list({});
  std::string without;
  failure_of([&] { without = model.chat->render(messages, no_tools, template_variables_of(body)); });
  if (without == prompt) {
    reject_parameter("tools", kNoPlaceForTools, "unsupported_value");
  }
}

ChatPrompt read_chat_prompt(const JsonView& body, const ServedModel& model, OutputOptions& output) {
  if (!model.chat) {
    reject_parameter("model", fmt::format("{} serves /v1/completions only: {}", model.name, model.no_chat_reason));
  }
  JsonParser parser;
  std::string default_tools = model.tools;
  std::optional<JsonView> tools = body.has("tools") ? body.find("tools") : std::nullopt;
  if (!default_tools.empty() && allows_default_tools(body)) {
    tools = parser.parse(model.name, default_tools);
  }
  read_tool_options(body, tools, output);
  if (const std::string& problem = model.chat->responses()->problem; !problem.empty() && !output.tool_names.empty()) {
    reject_parameter("tools", problem, "unsupported_value");
  }
  std::vector<jinja::Value> messages = read_messages_with_pictures(body, model, *output.uploads);
  if (model.chat->table() != nullptr && messages.size() == 1) {  // as a cell is read
    messages = {make_message("user", trimmed(content_text(messages.front())))};
  }
  check_reasoning_effort(body);
  std::string text = model.chat->render(messages, tools_in_prompt(body, model, output), template_variables_of(body));
  reject_long_text("messages", model, text);
  reject_dropped_tools(body, model, messages, text, output.tool_names);
  text += begins_answer(body, *model.chat, output) ? model.chat->text_before_answer(text) : "";
  output.in_reasoning = !model.chat->responses()->thought_opened_by(text).empty() && !body.has("guided_choice");
  ChatPrompt prompt{
      {.tokens = encode_text(model, text, /*with_bos=*/false), .text = text, .template_text = model.chat->source()}};
  output.row = messages.empty() ? nullptr : read_row_output(body, model, output);
  if (output.row != nullptr) {
    prompt.row = content_text(messages.back());
    output.is_constrained = output.row->task->decoder.is_constrained();
  } else {
    prompt.grammar = read_grammar(body, tools, model, text, output);
  }
  return prompt;
}

// `prompt` is a text, a list of ids, or a list of either.
std::vector<Tokens> read_text_prompts(const JsonView& prompt, const ServedModel& model) {
  std::vector<JsonView> items = prompt.is_string() ? std::vector{prompt} : prompt.items();
  if (items.empty() || !(items.front().is_string() || items.front().is_array())) {
    items = std::vector{prompt};  // frees the views of the ids
  }
  limit_sequences(std::ssize(items));
  std::vector<Tokens> prompts;
  for (const JsonView& item : items) {
    if (item.is_string()) {
      reject_long_text("prompt", model, item.string());
    }
    prompts.push_back(item.is_string() ? encode_text(model, item.string(), model.adds_bos) : read_token_ids(item, model));
    if (item.is_string() && prompts.back().empty()) {  // as in rhea generate
      prompts.back().push_back(model.tokenizer->eos_id().value_or(0));
    }
  }
  return prompts;
}

std::vector<Tokens> read_guided_choices(const JsonView& choices, const ServedModel& model, const Tokens& end_tokens) {
  const std::vector<JsonView> items = choices.items();
  if (items.empty() || items.size() > kMaxGuidedChoices || end_tokens.empty()) {
    reject_parameter("guided_choice", fmt::format("expected 1 to {} strings, and a model with an EOS token", kMaxGuidedChoices));
  }
  std::vector<Tokens> sequences;
  constexpr std::size_t kMaxBytes = 64 << 10;  // each of up to 256 sequences gets a copy
  std::size_t bytes = 0;
  for (const JsonView& choice : items) {
    bytes += choice.string().size();
    if (bytes > kMaxBytes) {
      reject_parameter("guided_choice", fmt::format("the choices together may have at most {} bytes", kMaxBytes));
    }
    sequences.push_back(model.tokenizer->encode(choice.string()));
    sequences.back().push_back(end_tokens.back());
  }
  return sequences;
}

// Returns what all sequences of the request have in common.
Request read_common(const JsonView& body, const ServedModel& model, const OutputOptions& output, std::int64_t default_tokens) {
  const bool is_chat = output.endpoint == Endpoint::kChat;
  Request request = read_sampling(body, model);
  if (output.row != nullptr && !body.has("temperature")) {  // as predict, also where all columns are prose
    request.sampling.temperature = 0;
    request.repetition_penalty = body.has("repetition_penalty") ? request.repetition_penalty : 1;
  }
  const std::string_view length = body.has("max_completion_tokens") ? "max_completion_tokens" : "max_tokens";
  request.max_new_tokens =
      body.has(length) ? body[length].integer(output.echo ? 0 : 1, std::numeric_limits<std::int64_t>::max()) : default_tokens;

  request.logprobs = output.logprobs;
  if (const std::string_view top = is_chat ? "top_logprobs" : "logprobs"; body.has(top)) {
    request.top_logprobs = body[top].integer(0, kMaxTopLogprobs);
  }
  if (request.top_logprobs > 0 && !output.logprobs) {
    reject_parameter("top_logprobs", "requires logprobs=true");
  }

  if (is_chat) {
    request.end_tokens = chat_end_tokens(model);
  }
  if (body.has("guided_choice")) {
    request.choices = read_guided_choices(body["guided_choice"], model, request.end_tokens);
  } else if (body.boolean("ignore_eos", false)) {
    request.end_tokens.clear();
  }
  return request;
}

// A request that changes the prompt may ask for reasoning, for which the table's limit has no room.
Request row_request_of_chat(const JsonView& body, const ApiRequest& request, const RowPrompt& prompt, Request common) {
  const TrainedTask& task = *request.output.row->task;
  const bool has_limit = task.limit.is_given || body.has("max_tokens") || body.has("max_completion_tokens");
  const TokenLimit limit{.tokens = common.max_new_tokens, .is_given = has_limit || !template_variables_of(body).empty()};
  if (!request.output.logprobs) {
    request_confidence(common, task.decoder.fields);
  }
  return task.decoder.request(prompt, *request.model->grammars, limit, std::move(common));
}

void add_sequences(ApiRequest& request, Request sequence, Tokens prompt) {
  const std::string_view field = request.output.endpoint == Endpoint::kChat ? "messages" : "prompt";
  const std::int64_t length = std::ssize(prompt), context = request.model->context;
  if (length == 0) {
    reject_parameter(field, "the prompt has no tokens");
  }
  if (length > context) {
    reject_parameter(field,
                     fmt::format("the prompt has {} tokens, but the maximum context length is {}{}", length, context,
                                 cache_limit_note(*request.model)),
                     "context_length_exceeded");
  }
  sequence.prompt = std::move(prompt);
  sequence.max_new_tokens = std::min(sequence.max_new_tokens, context - length + 1);  // the last token is not fed back
  sequence.score_from = request.output.echo && request.output.logprobs && length > 1 ? 1 : 0;
  if (sequence_bytes(request) + static_cast<std::size_t>(request.samples) * bytes_of_sequence(sequence) > kMaxSequenceBytes) {
    reject_parameter(
        "n", fmt::format("the request's sequences would take more than {} MiB; ask for fewer at once", kMaxSequenceBytes >> 20U));
  }
  for (std::int64_t sample = 0; sample < request.samples; ++sample, ++sequence.sampling.seed) {
    request.sequences.push_back(sequence);
  }
}

void limit_logprobs(const ApiRequest& request) {
  std::int64_t count = 0;
  for (const Request& sequence : request.sequences) {
    count += (sequence.max_new_tokens + (request.output.echo ? std::ssize(sequence.prompt) : 0)) * (1 + sequence.top_logprobs);
  }
  if (request.output.logprobs && count > kMaxLogprobs) {
    reject_parameter("logprobs",
                     fmt::format("the response could hold {} log-probabilities; the limit is {}", count, kMaxLogprobs));
  }
}

}  // namespace

std::size_t sequence_bytes(const ApiRequest& request) {
  std::size_t bytes = 0;
  for (const Request& sequence : request.sequences) {
    bytes += bytes_of_sequence(sequence);
  }
  return bytes;
}

std::vector<std::int32_t> read_token_ids(const JsonView& list, const ServedModel& model) {
  Tokens ids;
  for (const JsonView& id : list.items()) {
    ids.push_back(static_cast<std::int32_t>(id.integer(0, model.vocab_size - 1)));
  }
  return ids;
}

ApiRequest parse_request(Endpoint endpoint, const JsonView& body, std::span<const ServedModel> models,
                         std::int64_t default_chat_tokens) {
  reject_unsupported(endpoint, body);
  const bool is_chat = endpoint == Endpoint::kChat;
  const ServedModel& model = find_model(models, body.string("model", ""));
  ApiRequest request{.model = &model,
                     .output = read_output_options(endpoint, body),
                     .samples = body.has("n") ? body["n"].integer(1, kMaxSequences) : 1};
  request.output.uploads = std::make_shared<Uploads>(model);
  const ChatPrompt chat = is_chat ? read_chat_prompt(body, model, request.output) : ChatPrompt();
  std::vector<Tokens> prompts = is_chat ? std::vector<Tokens>{chat.tokens} : read_text_prompts(body["prompt"], model);
  limit_sequences(std::ssize(prompts) * request.samples);
  Request common = read_common(body, model, request.output, is_chat ? default_chat_tokens : kDefaultTextTokens);
  common.grammar = chat.grammar;
  if (request.output.row != nullptr) {
    common = row_request_of_chat(body, request, chat, std::move(common));
  }
  for (Tokens& prompt : prompts) {
    add_sequences(request, common, std::move(prompt));
  }
  limit_logprobs(request);
  request.output.uploads->encode(request.sequences);
  return request;
}

}  // namespace rhea::serve
