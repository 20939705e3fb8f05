#include "rhea/chat/harmony.h"

#include "rhea/core/text.h"
#include "rhea/tokenizers/tokenizer.h"

#include <algorithm>

namespace rhea::harmony {
namespace {

// The models sometimes write a stray channel before the real one.
std::string_view word_after(std::string_view header, std::string_view mark) {
  const std::size_t at = header.rfind(mark);
  if (at == std::string_view::npos) {
    return {};
  }
  const std::string_view rest = header.substr(at + mark.size());
  return rest.substr(0, rest.find_first_of(" \n<"));
}

// Returns the length of the message that the text begins with, which includes its last token.
std::size_t message_size(std::string_view text) {
  constexpr std::string_view kNext = "<|start|>";
  for (std::size_t at = text.find(kNext, 1); at != std::string_view::npos; at = text.find(kNext, at + 1)) {
    const std::string_view message = text.substr(0, at);
    if (message.ends_with(kEnd) || message.ends_with(kCall) || message.ends_with(kReturn)) {
      return at;
    }
  }
  return text.size();
}

}  // namespace

std::optional<Header> read_header(std::string_view text) {
  constexpr std::string_view kNamespace = "functions.";
  constexpr std::size_t kMaxHeader = 1024;  // which keeps a stream linear
  const std::size_t end = text.substr(0, kMaxHeader).find(kMessage);
  if (end == std::string_view::npos) {
    return std::nullopt;
  }
  const std::string_view recipient = word_after(text.substr(0, end), "to=");
  Header header{.tool = recipient == "assistant" ? std::string_view() : recipient, .size = end + kMessage.size()};
  const std::string_view channel = word_after(text.substr(0, end), kChannel);
  if (!header.tool.empty()) {
    header.kind = Kind::kToolCall;
    header.tool.remove_prefix(header.tool.starts_with(kNamespace) ? kNamespace.size() : 0);
  } else if (channel == "analysis" || channel == "commentary") {
    header.kind = Kind::kThought;
  }
  return header;
}

bool is_response(std::string_view text) {
  return std::ranges::any_of(kOpenings, [text](std::string_view opening) { return trimmed(text).starts_with(opening); });
}

bool is_template(std::string_view source) {
  return source.find(kFinalHeader) != std::string_view::npos;
}

bool is_vocabulary(const Tokenizer& tokenizer) {
  return tokenizer.id_of(kChannel).has_value() && tokenizer.id_of(kMessage).has_value();
}

std::optional<std::size_t> find_answer(std::string_view response) {
  std::size_t at = 0;
  while (const std::optional<Header> header = read_header(response.substr(at))) {
    if (header->kind == Kind::kAnswer) {
      return at + header->size;
    }
    if (header->kind == Kind::kToolCall) {
      return at + (response.substr(at).starts_with(kStart) ? kStart.size() : 0);
    }
    const std::size_t end = response.find(kEnd, at + header->size);
    if (end == std::string_view::npos) {
      break;
    }
    at = end + kEnd.size();
  }
  return std::nullopt;
}

std::string_view answer_header(std::string_view template_source) {
  return is_template(template_source) ? kFinalHeader : std::string_view();
}

std::vector<TextSpan> find_turns(std::string_view chat) {
  std::vector<TextSpan> turns;
  bool follows_thought = false;
  for (std::size_t at = 0; at < chat.size();) {
    const std::string_view message = chat.substr(at, message_size(chat.substr(at)));
    const std::optional<Header> header = message.starts_with(kStart) ? read_header(message) : std::nullopt;
    const bool is_earlier_answer = header && header->kind == Kind::kAnswer && message.ends_with(kEnd);
    const std::size_t end = at + message.size() - (is_earlier_answer ? kEnd.size() : 0);
    if (header && follows_thought) {
      turns.back().end = end;
    } else if (header) {
      turns.push_back({at + kStart.size(), end});
    }
    follows_thought = header && header->kind == Kind::kThought;
    at += message.size();
  }
  return turns;
}

}  // namespace rhea::harmony
