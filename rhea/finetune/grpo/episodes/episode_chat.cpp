#include "rhea/finetune/grpo/episodes/episode_chat.h"

#include "rhea/chat/answer_end.h"
#include "rhea/chat/answer_stream.h"
#include "rhea/chat/harmony.h"
#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/normalize/normalize_message.h"
#include "rhea/chat/prompt_settings.h"
#include "rhea/chat/thought_marks.h"
#include "rhea/chat/tool_calls.h"
#include "rhea/config/spec/dataset_spec.h"
#include "rhea/core/error.h"
#include "rhea/data/sample_formats/build_format.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/eval/tasks/record_tools.h"
#include "rhea/train/builders/dataset.h"

#include <algorithm>

namespace rhea {
namespace {

constexpr std::string_view kResponseMark = "RheaResponse7c1f";
constexpr std::string_view kReplyMark = "RheaReply7c1f";

jinja::Value function_of(const jinja::Value& tool) {
  const jinja::Value function = get_field(tool, "function");
  return function.is_none() ? tool : function;
}

jinja::Value make_tool_call(const jinja::Value& name, const jinja::Value& arguments) {
  return jinja::Value::dictionary(
      {{"type", "function"}, {"function", jinja::Value::dictionary({{"name", name}, {"arguments", arguments}})}});
}

// Returns no calls if the arguments of one are more than a template can hold, such as an integer beyond 64 bits.
std::vector<jinja::Value> calls_as_values(const ToolCallResponse& response) {
  std::vector<jinja::Value> calls;
  try {
    for (const ToolCall& call : response.calls) {
      calls.push_back(make_tool_call(call.name, parse_if_string(call.arguments, "arguments")));
    }
  } catch (const std::runtime_error&) {
    calls.clear();
  }
  return calls;
}

std::string without_thought_marks(std::string_view reasoning) {
  if (harmony::is_response(reasoning)) {
    return thoughts_of(reasoning);
  }
  reasoning = trimmed(reasoning);
  for (const ThoughtMarks& marks : kThoughtMarks) {
    reasoning.remove_prefix(reasoning.starts_with(marks.open) ? marks.open.size() : 0);
    reasoning.remove_suffix(reasoning.ends_with(marks.close) ? marks.close.size() : 0);
  }
  return std::string(trimmed(reasoning));
}

TemplateVariables variables_of(const Rollout& rollout, const ChatRecordReader& reader) {
  const std::string place = "the episode's record";
  std::string text = rollout.record.columns;
  return reader.read(JsonParser().parse(place, text, /*has_long_integers=*/true)).variables;
}

// The reader marks a prompt as not to be trained on, which is no part of the user's messages.
jinja::Value without_weight(const jinja::Value& message) {
  auto fields = message.dictionary()->items;
  std::erase_if(fields, [](const auto& field) { return field.first == "weight"; });
  return jinja::Value::dictionary(std::move(fields));
}

// Returns marked responses to try in turn: with all calls, with one for a template that allows no more, and with only text. They
// keep the names of the calls, from which some templates take the header of a result.
std::vector<jinja::Value> stand_ins_for(const jinja::Value& response) {
  std::vector<jinja::Value> calls;
  for (const jinja::Value& call : list_field(response, "tool_calls")) {
    const jinja::Value marked =
        make_tool_call(get_field(function_of(call), "name"), jinja::Value::dictionary({{"mark", kResponseMark}}));
    calls.push_back(with_field(marked, "id", tool_call_id(calls.size())));
  }
  const jinja::Value text = make_message("assistant", kResponseMark);
  if (calls.empty()) {
    return {text};
  }
  const jinja::Value silent = make_message("assistant", "");
  return {with_field(silent, "tool_calls", jinja::Value::list(calls)),
          with_field(silent, "tool_calls", jinja::Value::list({calls.front()})), text};
}

}  // namespace

jinja::Value parse_response(std::string_view response, const jinja::Value& tools,
                            const std::shared_ptr<const ResponseFormat>& format) {
  const std::string common = ResponseFormat::or_common(format).in_common_form(response, text_parameters_of(tools));
  const std::string_view text = common;
  const std::size_t reasoning = reasoning_length(text);
  const std::string_view said = trimmed(text.substr(reasoning));
  const ToolCallResponse read = read_tool_calls(said).value_or(ToolCallResponse());
  std::vector<jinja::Value> calls = calls_as_values(read);
  jinja::Value message = make_message("assistant", calls.empty() ? said : trimmed(read.content));
  if (reasoning > 0) {
    message = with_field(message, "reasoning_content", without_thought_marks(text.substr(0, reasoning)));
  }
  return calls.empty() ? message : with_field(message, "tool_calls", jinja::Value::list(std::move(calls)));
}

std::string messages_json(std::span<const jinja::Value> messages) {
  return jinja::to_json(jinja::Value::list({messages.begin(), messages.end()}), {});
}

EpisodeChat::EpisodeChat(const DatasetConfig& dataset, const Tokenizer& tokenizer, std::vector<std::int32_t> end_tokens)
    : tokenizer_(&tokenizer),
      end_tokens_(std::move(end_tokens)),
      reader_(dataset.column_map, /*reads_prompts=*/true, read_options(dataset)),
      renderer_(build_chat_renderer(format_options(dataset, tokenizer), tokenizer, tokenizer.file())),
      default_tools_(read_default_tools(dataset.tools, "dataset.tools")) {
  if (!dataset.outputs.empty()) {
    fail_usage("an episode begins with a prompt or with messages, not with the columns of a table");
  }
}

void EpisodeChat::read_prompt(Rollout& rollout) const {
  if (rollout.record.columns == "{}") {
    fail_usage("an episode reads its first messages from the whole record: add dataset.columns='*'");
  }
  const std::string place = fmt::format("example {}", rollout.record.document + 1);
  std::string text = rollout.record.columns;
  JsonParser parser;
  ChatRecord chat = reader_.read(parser.parse(place, text, /*has_long_integers=*/true));
  chat.messages.resize(chat.messages.size() - chat.reference_messages);
  rollout.prompt_messages.clear();
  std::ranges::transform(chat.messages, std::back_inserter(rollout.prompt_messages), without_weight);
  rollout.tools = chat.tools.is_none() ? default_tools_ : chat.tools;
}

void EpisodeChat::render_prompt(Rollout& rollout) const {
  rollout.prompt_tokens = tokenizer_->encode_with_special_tokens(
      renderer_.render_prompt({rollout.prompt_messages, rollout.tools, variables_of(rollout, reader_)}));
  rollout.prompt = last_user_message(*tokenizer_, rollout.prompt_tokens);
}

void EpisodeChat::require_tools_in_prompt(const Rollout& rollout) const {
  if (!rollout.tools.truth()) {
    return;
  }
  const std::string prompt = tokenizer_->decode(rollout.prompt_tokens);
  for (const jinja::Value& tool : jinja::iterate(rollout.tools)) {
    const jinja::Value function = function_of(tool);
    if (prompt.find(string_field(function, "name")) == std::string::npos) {
      fail("the chat template does not show the tool {:?} to the model. Use a model or a dataset.chat_template that has tools",
           string_field(function, "name"));
    }
  }
}

std::string EpisodeChat::text_after_response(const Rollout& rollout, std::span<const jinja::Value> replies) const {
  std::vector<jinja::Value> chat = {make_message("user", "?"), jinja::Value()};
  for (std::size_t i = 0; i < replies.size(); ++i) {
    const bool lacks_id = string_field(replies[i], "role") == "tool" && get_field(replies[i], "tool_call_id").is_none();
    chat.push_back(lacks_id ? with_field(replies[i], "tool_call_id", tool_call_id(i)) : replies[i]);
  }
  std::string problem = "it drops earlier responses";
  for (const jinja::Value& stand_in : stand_ins_for(rollout.messages.back())) {
    chat[1] = stand_in;
    try {
      const std::string text = renderer_.render_prompt({chat, rollout.tools, variables_of(rollout, reader_)});
      if (const std::size_t mark = text.rfind(kResponseMark); mark != std::string::npos) {
        return text.substr(mark + kResponseMark.size());
      }
    } catch (const Error& error) {
      problem = error.what();
    }
  }
  fail("the chat template cannot continue an episode: {}", problem);
}

std::vector<std::int32_t> EpisodeChat::reply_tokens(const Rollout& rollout, std::span<const jinja::Value> replies,
                                                    std::int32_t stop_token) const {
  std::vector<jinja::Value> marked;
  for (const jinja::Value& reply : replies) {
    marked.push_back(with_field(reply, "content", fmt::format("{}{}.", kReplyMark, marked.size())));
  }
  const std::string probe = text_after_response(rollout, marked);
  for (const jinja::Value& reply : marked) {
    if (probe.find(string_field(reply, "content")) == std::string::npos) {
      fail("the chat template drops a reply with the role {:?}, so the model would not see it", string_field(reply, "role"));
    }
  }
  std::vector<std::int32_t> tokens = tokenizer_->encode_with_special_tokens(text_after_response(rollout, replies));
  const auto ends_turn = [this](std::int32_t id) {
    return tokenizer_->is_special(id) && std::ranges::count(end_tokens_, id) > 0;
  };
  const std::vector<std::int32_t> before_replies =
      tokenizer_->encode_with_special_tokens(probe.substr(0, probe.find(kReplyMark)));
  if (std::ranges::none_of(before_replies, ends_turn)) {
    fail("the chat template does not end a response with one of the model's stop tokens, so it cannot continue an episode");
  }
  // GLM stops with the role of the reply that it expects. A reply of the other role needs its own.
  const auto end = std::ranges::find_if(tokens, ends_turn);
  const bool is_other_role = *end != stop_token && is_next_role_token(tokenizer_->token(*end));
  tokens.erase(tokens.begin(), is_other_role ? end : std::next(end));
  return tokens;
}

}  // namespace rhea
