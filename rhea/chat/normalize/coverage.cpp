#include "rhea/chat/normalize/coverage.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/printable.h"
#include "rhea/core/text.h"

#include <algorithm>
#include <unordered_set>

namespace rhea {
namespace {

using jinja::Value;
using Tracers = std::unordered_set<std::string_view>;

// No letters or quotes, so that case filters and JSON escaping leave tracers intact.
constexpr std::string_view kTracerPrefix = "@~7301:";
enum TracerSlot : std::size_t { kContentBegin, kContentEnd, kReasoningSlot, kFirstCall };

std::string tracer(std::size_t message, std::size_t slot) {
  return fmt::format("{}{}.{}~@", kTracerPrefix, message, slot);
}

Tracers find_tracers(std::string_view text) {
  Tracers found;
  for (std::size_t at = text.find(kTracerPrefix); at != std::string_view::npos; at = text.find(kTracerPrefix, at + 1)) {
    found.insert(text.substr(at, text.find('@', at + 1) - at + 1));
  }
  return found;
}

Value traced_content(const Value& message, std::size_t index) {
  std::string text = content_text(message);
  const std::size_t close = is_assistant(message) ? inline_thought_end(text) : std::string::npos;
  if (close == std::string::npos) {
    text.insert(0, tracer(index, kContentBegin));
  } else {
    text.insert(close + kThinkClose.size(), tracer(index, kContentBegin));
    text.insert(close, tracer(index, kReasoningSlot));
  }
  text += tracer(index, kContentEnd);
  return has_text_parts(message) ? Value::list({make_text_part(text)}) : Value(text);
}

void check_message_coverage(const Value& message, std::size_t index, const Tracers& found, std::set<std::string>& warnings) {
  const auto is_lost = [&](std::size_t slot) { return !found.contains(tracer(index, slot)); };
  const std::size_t calls = list_field(message, "tool_calls").size();
  for (std::size_t call = 0; call < calls; ++call) {
    if (is_lost(kFirstCall + call)) {
      fail("tool call {} of message {} would be lost: {}", call + 1, index + 1, kNoToolSupport);
    }
  }
  const std::string content = content_text(without_reasoning(message));
  if (trimmed(content).empty() || (!is_lost(kContentBegin) && !is_lost(kContentEnd))) {
    return;
  }
  if (calls == 0) {
    fail(
        "the chat template drops the text of message {} (role {:?}): {:?}. Change its role or position, or set "
        "dataset.chat_template",
        index + 1, string_field(message, "role"), shortened(content, 80));
  }
  warnings.emplace("the chat template drops the text beside a tool call");
}

std::vector<Value> traced_messages(std::vector<Value> messages) {
  for (std::size_t i = 0; i < messages.size(); ++i) {
    messages[i] = with_tracers(messages[i], i);
  }
  return messages;
}

}  // namespace

Value with_tracers(const Value& message, std::size_t index) {
  std::vector<Value> calls = list_field(message, "tool_calls");
  const bool is_only_calls = !calls.empty() && !get_field(message, "content").truth();
  Value traced = is_only_calls ? message : with_field(message, "content", traced_content(message, index));
  for (const std::string_view key : kReasoningKeys) {
    if (!string_field(message, key).empty()) {
      traced = with_field(traced, key, tracer(index, kReasoningSlot));
    }
  }
  for (std::size_t i = 0; i < calls.size(); ++i) {
    const Value function = get_field(calls[i], "function"), name = tracer(index, kFirstCall + i);
    calls[i] = function.is_none() ? with_field(calls[i], "name", name)
                                  : with_field(calls[i], "function", with_field(function, "name", name));
  }
  return calls.empty() ? traced : with_field(traced, "tool_calls", Value::list(std::move(calls)));
}

std::vector<std::size_t> check_coverage(const ChatTemplate& chat_template, ChatInput input, std::set<std::string>& warnings) {
  const std::vector<Value> messages = jinja::iterate(input.messages);
  const std::vector<Value> traced = traced_messages(messages);
  const std::string text = chat_template.render(input.with_messages(traced)).text;
  const Tracers found = find_tracers(text);
  std::vector<std::size_t> without_their_reasoning;
  for (std::size_t i = 0; i < messages.size(); ++i) {
    check_message_coverage(messages[i], i, found, warnings);
    if (is_assistant(messages[i]) && has_reasoning(messages[i]) && !found.contains(tracer(i, kReasoningSlot))) {
      without_their_reasoning.push_back(i);
    }
  }
  const jinja::Value tools = std::exchange(input.tools, {});
  if (tools.truth() && chat_template.try_render(input, traced) == text) {
    fail("{}", kNoPlaceForTools);
  }
  return without_their_reasoning;
}

std::vector<std::size_t> responses_of_marks(const ChatTemplate& chat_template, const ChatInput& input) {
  const std::vector<Value> messages = jinja::iterate(input.messages);
  const RenderedChat traced = chat_template.render(input.with_messages(traced_messages(messages)));
  const std::string_view text = traced.text;
  std::vector<std::size_t> responses;
  std::size_t message = 0;
  std::size_t at = text.find(kTracerPrefix);
  for (const TextSpan mark : traced.generated) {
    for (; at < mark.end; at = text.find(kTracerPrefix, at + 1)) {
      const std::string_view number = text.substr(at + kTracerPrefix.size());
      message = std::max(message, parse_number<std::size_t>(number.substr(0, number.find('.'))).value_or(0));
    }
    while (message + 1 < messages.size() && !is_assistant(messages[message])) {
      ++message;  // the mark has only what precedes the response's text
    }
    responses.push_back(std::min(message, messages.size() - 1));
  }
  return responses;
}

}  // namespace rhea
