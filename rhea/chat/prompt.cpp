#include "rhea/chat/prompt.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/normalize/template_dialect.h"
#include "rhea/chat/thinking.h"
#include "rhea/core/error.h"
#include "rhea/core/text.h"

#include <algorithm>
#include <optional>

namespace rhea {
namespace {

bool is_system(const jinja::Value& message) {
  return string_field(message, "role") == "system";
}

std::vector<jinja::Value> with_one_system_message(std::vector<jinja::Value> messages) {
  std::string system;
  for (const jinja::Value& message : messages) {
    if (is_system(message)) {
      system += (system.empty() ? "" : "\n\n") + content_text(message);
    }
  }
  if (std::erase_if(messages, is_system) > 0) {
    messages.insert(messages.begin(), make_message("system", system));
  }
  return messages;
}

bool drops_later_system_message(const std::vector<jinja::Value>& messages, const std::string& prompt) {
  for (std::size_t i = 1; i < messages.size(); ++i) {
    if (is_system(messages[i]) && prompt.find(trimmed(content_text(messages[i]))) == std::string::npos) {
      return true;
    }
  }
  return false;
}

// Returns nothing if the template rejects the messages or drops a system message.
std::optional<std::string> try_prompt(const ChatTemplate& chat, ChatInput input, const std::vector<jinja::Value>& messages) {
  if (messages.empty()) {
    return std::nullopt;
  }
  input.messages = jinja::Value::list(messages);
  try {
    std::string prompt = chat.render(input).text;
    return drops_later_system_message(messages, prompt) ? std::nullopt : std::optional(std::move(prompt));
  } catch (const Error&) {
    return std::nullopt;
  }
}

// Where a rendered chat parts from the prompt of its last response.
struct Junction {
  std::size_t shared = 0;    // the two are equal up to here
  std::size_t response = 0;  // the chat's text from here on follows the prompt
  std::string_view inserted = {};
};

// The prompt's <think> replaces the response's own. White space after it must not merge with the prompt's last token.
Junction junction_in_thought(std::string_view prompt, std::string_view text) {
  const std::size_t thought = prompt.rfind(kThinkOpen);
  const auto after_spaces = [text](std::size_t at) { return std::min(text.find_first_not_of(kSpaces, at), text.size()); };
  Junction junction{.shared = thought, .response = thought};
  if (text.substr(after_spaces(thought)).starts_with(kThinkOpen)) {
    junction.response = after_spaces(thought) + kThinkOpen.size();
  }
  if (!prompt.ends_with(kThinkOpen)) {
    junction.response = after_spaces(junction.response);
  }
  if (text.find(kThinkClose, junction.response) == std::string_view::npos) {
    junction.inserted = kThinkClose;
  }
  return junction;
}

Junction find_junction(std::string_view prompt, std::string_view opening, std::string_view text) {
  if (ends_in_thought(prompt)) {
    return junction_in_thought(prompt, text);
  }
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

std::string build_prompt(const ChatTemplate& chat, ChatInput input) {
  const ChatTemplate& chosen = chat.tool_use() != nullptr && !input.tools.is_none() ? *chat.tool_use() : chat;
  input.add_generation_prompt = true;
  const std::vector<jinja::Value> messages = jinja::iterate(input.messages);
  std::optional<std::string> prompt = try_prompt(chosen, input, messages);
  if (!prompt) {
    prompt = try_prompt(chosen, input, with_one_system_message(messages));
  }
  if (!prompt) {
    prompt = try_prompt(chosen, input, make_roles_alternate(with_one_system_message(messages)));
  }
  return prompt ? std::move(*prompt) : chosen.render(input).text;
}

bool align_with_prompt(const std::string& prompt, std::string_view opening, bool starts_turn, Sample& sample) {
  const Junction junction = find_junction(prompt, opening, sample.text);
  if (!sample.text.starts_with(std::string_view(prompt).substr(0, junction.shared))) {
    return false;
  }
  sample.text.replace(0, junction.response, prompt + std::string(junction.inserted));
  if (sample.targets) {
    move_targets(junction, prompt.size(), starts_turn, *sample.targets);
  }
  return true;
}

}  // namespace rhea
