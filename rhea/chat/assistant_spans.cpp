#include "rhea/chat/assistant_spans.h"

#include "rhea/chat/harmony.h"
#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/coverage.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/thinking.h"
#include "rhea/core/error.h"
#include "rhea/core/utf8.h"

#include <algorithm>
#include <optional>
#include <span>
#include <string_view>

namespace rhea {
namespace {

using jinja::Value;

// What a generation prompt may end with although the finished turn lacks it: the beginning of its reasoning, or an empty one.
constexpr std::string_view kReasoningOpenings[] = {"<think>", "<think>\n", "<think>\n\n</think>\n\n", "<think></think>",
                                                   "<|channel>thought\n"};

// The text without `end`; nothing if it does not end with it.
std::optional<std::string> without_end(const std::optional<std::string>& text, std::string_view end) {
  if (!text || end.empty() || !text->ends_with(end)) {
    return std::nullopt;
  }
  return text->substr(0, text->size() - end.size());
}

class TurnFinder {
 public:
  TurnFinder(const ChatTemplate& chat_template, const ChatInput& input, std::string_view whole)
      : template_(chat_template), input_(input), messages_(jinja::iterate(input.messages)), whole_(whole) {}

  TextSpan find(std::size_t i) const {
    try {
      return find_by_prefixes(i);
    } catch (const Error&) {
      if (const auto span = find_by_delimiters(i)) {
        return *span;
      }
      throw;
    }
  }

 private:
  struct Delimiters {
    std::string header, footer;
  };

  TextSpan find_by_prefixes(std::size_t i) const {
    const std::size_t begin = begin_of(i);
    return {begin, end_of(i, begin)};
  }

  // Returns what surrounds a response in the middle of a plain conversation.
  Delimiters probe_delimiters() const {
    constexpr std::string_view kResponse = "A response.";
    ChatInput probe = input_;
    probe.messages =
        Value::list({make_message("user", "One?"), make_message("assistant", kResponse), make_message("user", "Two?")});
    const std::string text = template_.render(probe).text;
    const TurnFinder finder(template_, probe, text);
    const TextSpan span = finder.find_by_prefixes(1);
    auto before = finder.render(1, /*add_generation_prompt=*/false);
    before = finder.begins_whole(before) ? before : without_end(before, eos_token());
    const std::size_t response = text.find(kResponse, span.begin), footer = response + kResponse.size();
    if (!finder.begins_whole(before) || before->size() > span.begin || response == std::string::npos || footer > span.end) {
      return {};
    }
    return {text.substr(before->size(), span.begin - before->size()), text.substr(footer, span.end - footer)};
  }

  // Returns the bytes that change when the text of message i does.
  TextSpan locate(std::size_t i) const {
    std::vector<Value> messages = messages_;
    messages[i] = with_tracers(messages[i], i);
    ChatInput input = input_;
    input.messages = Value::list(std::move(messages));
    const std::string text = template_.render(input).text;
    const auto begin = std::ranges::mismatch(whole_, text).in1 - whole_.begin();
    const auto end = whole_.rend() - std::mismatch(whole_.rbegin(), whole_.rend(), text.rbegin(), text.rend()).first;
    return {static_cast<std::size_t>(begin), static_cast<std::size_t>(std::max(begin, end))};
  }

  std::optional<TextSpan> find_by_delimiters(std::size_t i) const {
    try {
      const auto [header, footer] = probe_delimiters();
      const TextSpan own = locate(i);
      const std::size_t header_at = whole_.substr(0, own.begin).rfind(header), footer_at = whole_.find(footer, own.end);
      if (header.empty() || footer.empty() || header_at == std::string_view::npos || footer_at == std::string_view::npos) {
        return std::nullopt;
      }
      const bool is_last = i + 1 == messages_.size();
      const TextSpan span{header_at + header.size(), is_last ? whole_.size() : footer_at + footer.size()};
      const bool overlaps_neighbor = (i > 0 && locate(i - 1).end > header_at) || (!is_last && locate(i + 1).begin < span.end);
      return overlaps_neighbor ? std::nullopt : std::optional(span);
    } catch (const Error&) {
      return std::nullopt;
    }
  }

  // The text of the first `count` messages, and `next` behind them; nothing if the template refuses such a chat.
  std::optional<std::string> render(std::size_t count, bool add_generation_prompt, const Value* next = nullptr) const {
    ChatInput input = input_;
    std::vector<Value> messages(messages_.begin(), messages_.begin() + static_cast<std::ptrdiff_t>(count));
    if (next != nullptr) {
      messages.push_back(*next);
    }
    input.messages = Value::list(std::move(messages));
    input.add_generation_prompt = add_generation_prompt;
    try {
      return template_.render(input).text;
    } catch (const Error&) {
      return std::nullopt;
    }
  }

  bool begins_whole(const std::optional<std::string>& text) const { return text && whole_.starts_with(*text); }

  std::size_t begin_of(std::size_t i) const {
    const auto before = render(i, /*add_generation_prompt=*/true);
    if (begins_whole(before)) {
      return before->size();
    }
    for (const std::string_view opening : kReasoningOpenings) {
      if (const auto rest = without_end(before, opening); begins_whole(rest)) {
        return rest->size();
      }
    }
    if (const auto rest = without_end(before, generation_opening(template_, input_)); begins_whole(rest)) {
      return rest->size();
    }
    const std::size_t mark = before && before->ends_with('>') ? before->rfind('<') : std::string::npos;  // such as of a thought
    if (mark != std::string::npos && begins_whole(before->substr(0, mark))) {
      return mark;
    }
    refuse(i, before);
  }

  std::size_t end_of(std::size_t i, std::size_t begin) const {
    if (i + 1 == messages_.size()) {
      return whole_.size();
    }
    const auto until = render(i + 1, /*add_generation_prompt=*/false);
    if (begins_whole(until) && until->size() >= begin) {
      return until->size();
    }
    if (const auto rest = without_end(until, eos_token()); begins_whole(rest) && rest->size() >= begin) {
      return rest->size();
    }
    return begin_of_next(i, begin, until);
  }

  std::string_view eos_token() const {
    for (const auto& [name, value] : input_.variables) {
      if (name == "eos_token" && value.is_string()) {
        return *value.string();
      }
    }
    return {};
  }

  // Where message i + 1 begins: its own text is what it adds to the chat that lacks message i.
  std::size_t begin_of_next(std::size_t i, std::size_t begin, const std::optional<std::string>& until) const {
    const auto before = render(i, /*add_generation_prompt=*/false);
    const auto without = render(i, /*add_generation_prompt=*/false, &messages_[i + 1]);
    const auto with = render(i + 2, /*add_generation_prompt=*/false);
    if (!before || !without || !without->starts_with(*before) || !begins_whole(with)) {
      refuse(i, until);
    }
    const std::string_view next = std::string_view(*without).substr(before->size());
    if (next.empty() || !with->ends_with(next) || with->size() - next.size() < begin) {
      refuse(i, until);
    }
    return with->size() - next.size();
  }

  // `text` is what the chat so far was rendered to.
  [[noreturn]] void refuse(std::size_t i, const std::optional<std::string>& text) const {
    fail("{}: cannot tell which text is the assistant's, because the template has no {{% generation %}} marks and {}",
         template_.name(),
         text ? fmt::format("renders the first messages differently if the chat ends after message {}. {}", i + 1,
                            difference(*text))
              : fmt::format("rejects a chat that ends after message {}", i + 1));
  }

  // Where the text parts from the whole chat.
  std::string difference(std::string_view text) const {
    constexpr std::size_t kBefore = 20, kBehind = 40;
    const auto [own, other] = std::mismatch(text.begin(), text.end(), whole_.begin(), whole_.end());
    const std::size_t at = valid_utf8_prefix({text.begin(), own});
    const std::size_t begin = valid_utf8_prefix(whole_.substr(0, at - std::min(at, kBefore)));
    const auto shown = [&](std::string_view of) {
      const std::string_view part = of.substr(begin, at - begin + kBehind);
      return fmt::format("{:?}{}", part.substr(0, valid_utf8_prefix(part)), begin + part.size() < of.size() ? "..." : "");
    };
    return fmt::format("The text differs at byte {}: it is {}{}, but {} in the whole chat", at, begin > 0 ? "..." : "",
                       shown(text), (begin > 0 ? "..." : "") + shown(whole_));
  }

  const ChatTemplate& template_;
  const ChatInput& input_;
  std::vector<Value> messages_;
  std::string_view whole_;
};

// Finds the turns of a long conversation in excerpts: its opening, the previous turn, a few new turns, and one to look ahead.
class WindowedTurnFinder {
 public:
  // `turns` holds the indices of the assistant's messages.
  WindowedTurnFinder(const ChatTemplate& chat_template, const ChatInput& input, std::string_view whole,
                     std::span<const std::size_t> turns)
      : template_(chat_template), input_(input), messages_(jinja::iterate(input.messages)), whole_(whole), turns_(turns) {}

  // Appends the spans of the next turns, as far as the excerpt is rendered exactly like the full conversation.
  void extend(std::vector<TextSpan>& spans) const {
    constexpr std::size_t kTurnsPerWindow = 4;
    const std::size_t previous = turns_[spans.size() - 1], end = std::min(spans.size() + kTurnsPerWindow, turns_.size());
    const std::size_t omitted = previous - turns_.front();
    const ChatInput input = excerpt(previous, end < turns_.size() ? turns_[end] + 1 : messages_.size());
    try {
      const std::string text = template_.render(input).text;
      const TurnFinder finder(template_, input, text);
      for (std::size_t from = finder.find(previous - omitted).end; spans.size() < end;) {
        const TextSpan span = finder.find(turns_[spans.size()] - omitted);
        const std::size_t at = spans.back().end;
        if (span.begin < from || !whole_.substr(at).starts_with(std::string_view(text).substr(from, span.end - from))) {
          return;
        }
        spans.push_back({at + span.begin - from, at + span.end - from});
        from = span.end;
      }
    } catch (const Error&) {
      return;  // the caller falls back to the full conversation
    }
  }

 private:
  ChatInput excerpt(std::size_t begin, std::size_t end) const {
    const auto at = [&](std::size_t i) { return messages_.begin() + static_cast<std::ptrdiff_t>(i); };
    std::vector<Value> messages(at(0), at(turns_.front()));
    messages.insert(messages.end(), at(begin), at(end));
    // Reasoning templates render a turn differently once a user message follows it anywhere.
    const auto is_user = [](const Value& message) { return string_field(message, "role") == "user"; };
    if (const auto user = std::find_if(at(end), messages_.end(), is_user); user != messages_.end()) {
      messages.push_back(*user);
    }
    ChatInput input = input_;
    input.messages = Value::list(std::move(messages));
    return input;
  }

  const ChatTemplate& template_;
  const ChatInput& input_;
  std::vector<Value> messages_;
  std::string_view whole_;
  std::span<const std::size_t> turns_;
};

std::vector<TextSpan> find_turns(const ChatTemplate& chat_template, const ChatInput& input, std::string_view whole,
                                 std::span<const std::size_t> turns) {
  constexpr std::size_t kTurnsWithoutWindows = 12;
  const TurnFinder finder(chat_template, input, whole);
  const WindowedTurnFinder windows(chat_template, input, whole, turns);
  std::vector<TextSpan> spans;
  while (spans.size() < turns.size()) {
    const std::size_t found = spans.size();
    if (found >= kTurnsWithoutWindows) {
      windows.extend(spans);
    }
    if (spans.size() == found) {
      spans.push_back(finder.find(turns[found]));
    }
  }
  return spans;
}

std::vector<std::size_t> response_indices(const std::vector<Value>& messages) {
  std::vector<std::size_t> indices;
  for (std::size_t i = 0; i < messages.size(); ++i) {
    if (is_assistant(messages[i])) {
      indices.push_back(i);
    }
  }
  return indices;
}

// A logged call trains only its last response, so the earlier ones need not be found.
std::optional<TextSpan> span_of_only_target(const ChatTemplate& chat_template, const ChatInput& input, std::string_view whole,
                                            const std::vector<Value>& messages) {
  const auto first =
      std::ranges::find_if(messages, [](const Value& message) { return is_assistant(message) && !is_masked(message); });
  if (messages.end() - first != 1) {
    return std::nullopt;
  }
  try {
    return TurnFinder(chat_template, input, whole).find(messages.size() - 1);
  } catch (const Error&) {
    return std::nullopt;  // an excerpt may still show it
  }
}

// `spans` has one span for each of `turns`.
std::vector<TextSpan> trained_spans(const std::vector<TextSpan>& spans, const std::vector<Value>& messages,
                                    std::span<const std::size_t> turns, TrainOn train_on) {
  std::vector<TextSpan> trained;
  for (std::size_t i = 0; i < turns.size(); ++i) {
    if (!is_masked(messages[turns[i]]) && (train_on != TrainOn::kLast || turns[i] == turns.back())) {
      trained.push_back(spans[i]);
    }
  }
  return trained;
}

std::vector<TextSpan> trained_marks(const ChatTemplate& chat_template, const ChatInput& input, const std::vector<TextSpan>& marks,
                                    TrainOn train_on) {
  const std::vector<Value> messages = jinja::iterate(input.messages);
  std::vector<std::size_t> turns = response_indices(messages);
  const auto is_left_out = [&](std::size_t i) {
    return is_masked(messages[i]) || (train_on == TrainOn::kLast && i != turns.back());
  };
  if (std::ranges::none_of(turns, is_left_out)) {
    return marks;
  }
  if (std::vector<std::size_t> traced = responses_of_marks(chat_template, input); traced.size() == marks.size()) {
    turns = std::move(traced);
  } else if (turns.size() != marks.size()) {
    fail("{}: cannot tell to which response each {{% generation %}} mark belongs", chat_template.name());
  }
  return trained_spans(marks, messages, turns, train_on);
}

std::vector<TextSpan> harmony_turns(const ChatTemplate& chat_template, std::string_view whole, std::size_t responses) {
  std::vector<TextSpan> spans = harmony::find_turns(whole);
  if (spans.size() != responses) {
    fail(
        "{}: cannot tell which text is the assistant's, because the chat has {} responses, but its text has {}. A message may "
        "contain {:?}",
        chat_template.name(), responses, spans.size(), harmony::kStart);
  }
  return spans;
}

}  // namespace

std::vector<TextSpan> assistant_spans(const ChatTemplate& chat_template, const ChatInput& input, const RenderedChat& rendered,
                                      TrainOn train_on) {
  const std::vector<Value> messages = jinja::iterate(input.messages);
  const std::vector<std::size_t> turns = response_indices(messages);
  if (chat_template.marks_generation()) {
    return trained_marks(chat_template, input, rendered.generated, train_on);
  }
  if (harmony::is_template(chat_template.source())) {
    return trained_spans(harmony_turns(chat_template, rendered.text, turns.size()), messages, turns, train_on);
  }
  if (train_on == TrainOn::kLast && !turns.empty()) {
    return is_masked(messages[turns.back()]) ? std::vector<TextSpan>()
                                             : std::vector{TurnFinder(chat_template, input, rendered.text).find(turns.back())};
  }
  if (const auto span = span_of_only_target(chat_template, input, rendered.text, messages)) {
    return {*span};
  }
  return trained_spans(find_turns(chat_template, input, rendered.text, turns), messages, turns, train_on);
}

}  // namespace rhea
