#include "rhea/eval/hosted/chat_reply.h"

#include "rhea/chat/thought_marks.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/printable.h"
#include "rhea/core/text.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/eval/matching/schema_check.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

std::string excerpt_of_reply(std::string_view text) {
  constexpr std::size_t kShown = 200;
  return shortened(printable(text), kShown);
}

ChatReply reply_with_calls(std::string text, const std::vector<ApiToolCall>& written) {
  const std::string name = "the arguments of a tool call";
  std::vector<ToolCall> calls;
  JsonParser parser;
  try {
    for (ApiToolCall call : written) {
      calls.push_back({.name = call.name, .arguments = parser.parse(name, call.arguments).to_json()});
    }
  } catch (const Error& error) {
    return {.problem = error.what(), .is_worth_repeating = true};
  }
  return {.response = std::move(text), .tool_calls = std::move(calls)};
}

ChatReply misfit_reply(const std::string& text, std::string_view what) {
  return {.response = text, .problem = fmt::format("the reply {}: {}", what, excerpt_of_reply(text)), .is_worth_repeating = true};
}

ChatReply reply_under_schema(const std::string& text, const std::string& schema) {
  constexpr std::string_view kFence = "```";
  std::string_view json = text;
  const std::size_t begin = text.find(kFence);
  if (begin != std::string::npos && !schema_violation(schema, text).empty()) {
    json = trimmed(without_code_fence(json.substr(begin, text.rfind(kFence) + kFence.size() - begin)));
  }
  if (const std::string violation = schema_violation(schema, json); !violation.empty()) {
    return misfit_reply(std::string(json), fmt::format("does not fit the schema ({})", excerpt_of_reply(violation)));
  }
  return {.response = std::string(json)};
}

ChatReply reply_among_labels(const std::string& text, const std::vector<std::string>& labels) {
  const auto plain = [](const std::string& label) { return lower_case(std::string(trimmed(label, " .*`'\""))); };
  if (std::ranges::count(labels, text) > 0) {
    return {.response = text};
  }
  if (std::ranges::count(labels, plain(text), plain) != 1) {
    return misfit_reply(text, "is none of the labels");
  }
  return {.response = *std::ranges::find(labels, plain(text), plain)};
}

}  // namespace

std::string trimmed_answer(std::string_view answer) {
  const std::string_view text = trimmed(answer);
  if (text.find('\n') == std::string_view::npos) {
    return std::string(text);
  }
  return std::string(trimmed(answer.substr(0, answer.find_last_not_of(kSpaces) + 1), "\r\n"));
}

ChatReply read_chat_reply(const AskedChat& chat, const ApiReply& reply) {
  const std::string_view content = reply.text;
  const std::string text = has_unfinished_reasoning(content) ? "" : trimmed_answer(content.substr(reasoning_length(content)));
  if (reply.ending == ReplyEnding::kRefused) {
    return {.problem = "refused: " + excerpt_of_reply(reply.reason)};
  }
  if (reply.ending == ReplyEnding::kCutOff) {
    return {.response = text,
            .problem = text.empty() ? "cut off before its answer. Reasoning counts against max_new_tokens too" : "",
            .is_cut_off = true};
  }
  if (reply.ending != ReplyEnding::kNormal) {
    return {.problem = "the reply has not ended normally", .is_worth_repeating = true};
  }
  if (!reply.tool_calls.empty()) {
    return reply_with_calls(text, reply.tool_calls);
  }
  if (text.empty()) {
    return {.problem = "the reply is empty", .is_worth_repeating = true};
  }
  if (!chat.json_schema.empty() && !chat.is_schema_a_hint) {
    return reply_under_schema(text, chat.json_schema);
  }
  return chat.labels.empty() ? ChatReply{.response = text} : reply_among_labels(text, chat.labels);
}

}  // namespace rhea
