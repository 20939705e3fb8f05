#include "rhea/chat/prompt.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/thinking.h"
#include "rhea/chat/tool_formats/literal_reader.h"
#include "rhea/core/failure.h"
#include "rhea/core/text.h"

#include <algorithm>

namespace rhea {
namespace {

using jinja::Value;

bool is_system(const Value& message) {
  return string_field(message, "role") == "system";
}

std::vector<Value> with_one_system_message(std::vector<Value> messages) {
  std::string system;
  for (const Value& message : messages) {
    if (is_system(message)) {
      system += (system.empty() ? "" : "\n\n") + content_text(message);
    }
  }
  if (std::erase_if(messages, is_system) > 0) {
    messages.insert(messages.begin(), make_message("system", system));
  }
  return messages;
}

bool drops_later_system_message(const std::vector<Value>& messages, const std::string& prompt) {
  const auto is_dropped = [&](std::size_t i) { return i > 0 && prompt.find(trimmed(content_text(messages[i]))) == prompt.npos; };
  return std::ranges::any_of(indices_of(messages, is_system), is_dropped);
}

bool can_merge(const Value& first, const Value& second) {
  const auto is_plain = [](const Value& message) {
    const auto has = [&](std::string_view key) { return get_field(message, key).truth(); };
    return string_field(message, "role") != "tool" && !has("tool_calls") && std::ranges::none_of(kReasoningKeys, has);
  };
  return string_field(first, "role") == string_field(second, "role") && is_masked(first) == is_masked(second) &&
         is_plain(first) && is_plain(second);
}

// Merges consecutive messages of one role, and puts an empty user message before a leading response.
std::vector<Value> with_alternating_roles(std::vector<Value> messages) {
  std::vector<Value> result;
  for (Value& message : messages) {
    if (!result.empty() && can_merge(result.back(), message)) {
      result.back() = with_field(result.back(), "content", content_text(result.back()) + "\n\n" + content_text(message));
      continue;
    }
    if (is_assistant(message) && std::ranges::all_of(result, is_system)) {
      result.push_back(make_message("user", ""));
    }
    result.push_back(std::move(message));
  }
  return result;
}

// Where a rendered chat parts from the prompt of its last response.
struct Junction {
  std::size_t shared = 0;    // the two are equal up to here
  std::size_t response = 0;  // the chat's text from here on follows the prompt
  std::string_view inserted = {};
};

// The prompt's mark replaces the response's own. White space after it must not merge with the prompt's last token.
Junction junction_in_thought(std::string_view prompt, const ThoughtMarks& marks, std::string_view text) {
  const std::string_view open = trimmed(marks.open);
  const std::size_t thought = prompt.rfind(open);
  Junction junction{.shared = thought, .response = thought};
  const std::size_t close = text.find(marks.close, thought);
  if (const std::size_t own = text.find(open, thought);
      own == after_spaces(text, thought) || (own < close && close != std::string_view::npos)) {
    junction.response = own + open.size();
  }
  if (text.substr(after_spaces(text, junction.response)).starts_with(open)) {  // the template has added its own
    junction.response = after_spaces(text, junction.response) + open.size();
  }
  if (!prompt.ends_with(open)) {
    junction.response = after_spaces(text, junction.response);
  }
  junction.inserted = close == std::string_view::npos ? marks.close : "";
  return junction;
}

Junction find_junction(std::string_view prompt, const PromptEnd& end, std::string_view text) {
  if (end.is_in_thought(prompt)) {
    return junction_in_thought(prompt, end.thought, text);
  }
  const std::string_view opening = end.opening;
  const bool lacks_opening = !text.starts_with(prompt) && prompt.ends_with(opening);
  const std::size_t shared = prompt.size() - (lacks_opening ? opening.size() : 0);
  return {.shared = shared, .response = shared};
}

void move_targets(const Junction& junction, std::size_t prompt_size, bool starts_turn, std::vector<TextSpan>& targets) {
  const auto moved = [&](std::size_t at) {
    return prompt_size + junction.inserted.size() + std::max(at, junction.response) - junction.response;
  };
  bool is_first = true;
  for (TextSpan& span : targets) {
    if (span.end <= junction.shared) {
      continue;
    }
    if (!is_first) {
      span.begin = moved(span.begin);
    } else if (starts_turn || span.begin >= junction.shared) {
      span.begin = prompt_size;
    }
    span.end = moved(span.end);
    is_first = false;
  }
}

}  // namespace

RenderedChat render_arranged(const ChatTemplate& chat, ChatInput& input) {
  std::vector<Value> messages = jinja::iterate(input.messages);
  const auto as_given = [](std::vector<Value> given) { return given; };
  for (const auto arrange : {+as_given, with_one_system_message, with_alternating_roles}) {
    messages = arrange(std::move(messages));
    const ChatInput tried = input.with_messages(messages);
    RenderedChat rendered;
    if (!failure_of([&] { rendered = chat.render(tried); }) && !drops_later_system_message(messages, rendered.text)) {
      input = tried;
      return rendered;
    }
  }
  return chat.render(input);
}

std::string build_prompt(const ChatTemplate& chat, ChatInput input) {
  input.add_generation_prompt = true;
  return render_arranged(chat.tool_use() != nullptr && !input.tools.is_none() ? *chat.tool_use() : chat, input).text;
}

bool align_with_prompt(const std::string& prompt, const PromptEnd& end, bool starts_turn, Sample& sample) {
  const Junction junction = find_junction(prompt, end, sample.text);
  if (!sample.text.starts_with(std::string_view(prompt).substr(0, junction.shared))) {
    return false;
  }
  sample.text.replace(0, junction.response, prompt + std::string(junction.inserted));
  if (sample.targets) {
    move_targets(junction, prompt.size(), starts_turn, *sample.targets);
  }
  return true;
}

std::string text_before_answer(const ChatTemplate& chat, const ResponseFormat& format, std::string_view prompt) {
  if (format.thought_opened_by(prompt).empty()) {
    return std::string(harmony::answer_header(chat.source()));
  }
  const PromptEnd end{.opening = "", .thought = format.thought()};
  const ProbeTurn turn = probe_turn(chat, probe_variables(false)).value_or(ProbeTurn());
  Sample trained{.text = turn.finished.text.substr(0, turn.answer)};
  const bool is_aligned = end.is_in_thought(turn.prompt) && align_with_prompt(turn.prompt, end, /*starts_turn=*/true, trained);
  return is_aligned ? trained.text.substr(turn.prompt.size()) : format.thought_close;
}

void graft_on_prompt(const std::string& prompt, const PromptEnd& end, Sample& sample) {
  const std::size_t unshared = prompt.ends_with(end.opening) ? end.opening.size() : 0;
  const std::size_t header_end = end.is_in_thought(prompt) ? prompt.rfind(trimmed(end.thought.open)) : prompt.size() - unshared;
  const std::vector<TextSpan> targets = sample.targets.value_or(std::vector<TextSpan>());
  const std::size_t begin = targets.empty() ? sample.text.size() : targets.front().begin;
  sample.text.replace(0, begin, prompt, 0, header_end);
  sample.targets = std::vector{TextSpan{header_end, targets.empty() ? header_end : targets.back().end - begin + header_end}};
  align_with_prompt(prompt, end, /*starts_turn=*/true, sample);
}

void insert_reasoning(std::string_view prompt, std::string_view thought, const ThoughtMarks& marks, Sample& sample) {
  const bool is_open = trimmed(prompt).ends_with(trimmed(marks.open));
  const bool has_lines = is_open ? prompt.ends_with('\n') : marks.open.ends_with('\n') || marks.open == kThinkOpen;
  const std::string_view line_break = has_lines ? "\n" : "";
  const std::string opening = is_open ? "" : fmt::format("{}{}", trimmed(marks.open), line_break);
  const std::string written =
      fmt::format("{}{}{}{}{}", opening, thought, line_break, marks.close, has_lines && marks.close == kThinkClose ? "\n\n" : "");
  std::size_t answer = prompt.size();
  for (const std::string_view mark : {trimmed(marks.open), marks.close}) {  // of an empty thought
    const std::size_t at = after_spaces(sample.text, answer);
    if (std::string_view(sample.text).substr(at).starts_with(mark)) {
      answer = after_spaces(sample.text, at + mark.size());
    }
  }
  sample.text.replace(prompt.size(), answer - prompt.size(), written);
  if (sample.targets) {
    const Junction junction{.shared = prompt.size(), .response = answer, .inserted = written};
    move_targets(junction, prompt.size(), /*starts_turn=*/false, *sample.targets);
  }
}

}  // namespace rhea
