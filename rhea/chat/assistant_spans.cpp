#include "rhea/chat/assistant_spans.h"

#include "rhea/chat/harmony.h"
#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/coverage.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/thinking.h"
#include "rhea/core/error.h"
#include "rhea/core/utf8.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <span>
#include <string_view>

namespace rhea {
namespace {

using jinja::Value;

using Place = std::optional<std::size_t>;

class TurnFinder {
 public:
  TurnFinder(const ChatTemplate& chat_template, const ChatInput& input, std::vector<Value> messages, std::string whole)
      : template_(chat_template), input_(input), messages_(std::move(messages)), whole_(std::move(whole)) {}

  // `turns` holds the indices of responses.
  std::vector<TextSpan> find_all(std::span<const std::size_t> turns) const {
    constexpr std::size_t kTurnsWithoutWindows = 12;
    std::vector<TextSpan> spans;
    while (spans.size() < turns.size()) {
      if (spans.size() >= kTurnsWithoutWindows && find_in_window(turns, spans)) {
        continue;
      }
      const std::optional<TextSpan> span = find(turns[spans.size()]);
      if (!span) {
        refuse(turns[spans.size()]);
      }
      spans.push_back(*span);
    }
    return spans;
  }

 private:
  std::optional<TextSpan> find(std::size_t i) const {
    const std::optional<TextSpan> span = find_by_prefixes(i);
    return span ? span : find_by_delimiters(i);
  }

  TurnFinder of_other_chat(const std::vector<Value>& messages) const {
    return {template_, input_, messages, template_.try_render(input_, messages).value_or("")};
  }

  std::vector<Value> first(std::size_t count) const {
    return {messages_.begin(), messages_.begin() + static_cast<std::ptrdiff_t>(count)};
  }
  std::optional<std::string> render(std::size_t count, bool asks = false) const {
    return template_.try_render(input_, first(count), asks);
  }

  // Returns the length of the text if the whole chat begins with it, be it only without one of these ends.
  Place length_within(const std::optional<std::string>& text, std::initializer_list<std::string_view> ends = {""}) const {
    for (const std::string_view end : ends) {
      if (text && text->ends_with(end) && whole_.starts_with(std::string_view(*text).substr(0, text->size() - end.size()))) {
        return text->size() - end.size();
      }
    }
    return std::nullopt;
  }

  // A generation prompt may end with what the finished turn lacks: the beginning of its reasoning, or an empty one.
  Place begin_of(std::size_t i) const {
    const std::optional<std::string> prompt = render(i, /*asks=*/true);
    const Place begin =
        length_within(prompt, {"", "<think>", "<think>\n", "<think>\n\n</think>\n\n", "<think></think>", "<|channel>thought\n"});
    if (begin || !prompt) {
      return begin;
    }
    const std::size_t mark = prompt->ends_with('>') ? std::min(prompt->rfind('<'), prompt->size()) : prompt->size();
    return length_within(prompt, {generation_opening(template_, input_), prompt->substr(mark)});
  }

  // Message i + 1 is what it adds to the chat that lacks message i.
  Place begin_of_next(std::size_t i) const {
    std::vector<Value> others = first(i);
    others.push_back(messages_[i + 1]);
    const std::optional<std::string> before = render(i);
    const std::string without = template_.try_render(input_, others).value_or("");
    if (!before || without.size() <= before->size() || !without.starts_with(*before)) {
      return std::nullopt;
    }
    const std::optional<std::string> with = render(i + 2);
    return length_within(with) ? length_within(with, {without.substr(before->size())}) : std::nullopt;
  }

  std::optional<TextSpan> find_by_prefixes(std::size_t i) const {
    const Place begin = begin_of(i);
    Place end = i + 1 == messages_.size() ? whole_.size() : length_within(render(i + 1), {"", input_.text_variable("eos_token")});
    if (begin && end < begin) {  // also if there is none
      end = begin_of_next(i);
    }
    return begin && end >= begin ? std::optional(TextSpan{*begin, *end}) : std::nullopt;
  }

  // Returns what precedes and follows a response in the middle of a plain conversation.
  std::pair<std::string, std::string> probe_delimiters() const {
    const TurnFinder probe =
        of_other_chat({make_message("user", "One?"), make_message("assistant", kProbeAnswer), make_message("user", "Two?")});
    const TextSpan span = probe.find_by_prefixes(1).value_or(TextSpan());
    const Place header = probe.length_within(probe.render(1), {"", input_.text_variable("eos_token")});
    const std::string turn = probe.whole_.substr(span.begin, span.end - span.begin);
    if (!header || *header > span.begin || turn.find(kProbeAnswer) == std::string::npos) {
      return {};
    }
    return {probe.whole_.substr(*header, span.begin - *header), turn.substr(turn.find(kProbeAnswer) + kProbeAnswer.size())};
  }

  // Returns the bytes that change when the text of message i does.
  TextSpan locate(std::size_t i) const {
    std::vector<Value> messages = messages_;
    messages[i] = with_tracers(messages[i], i);
    const std::string text = of_other_chat(messages).whole_;
    const auto begin = std::ranges::mismatch(whole_, text).in1 - whole_.begin();
    const auto end = whole_.rend() - std::mismatch(whole_.rbegin(), whole_.rend(), text.rbegin(), text.rend()).first;
    return {static_cast<std::size_t>(begin), static_cast<std::size_t>(std::max(begin, end))};
  }

  std::optional<TextSpan> find_by_delimiters(std::size_t i) const {
    const auto [header, footer] = probe_delimiters();
    const TextSpan own = locate(i);
    const std::size_t header_at = whole_.substr(0, own.begin).rfind(header), footer_at = whole_.find(footer, own.end);
    if (header.empty() || footer.empty() || header_at == std::string::npos || footer_at == std::string::npos) {
      return std::nullopt;
    }
    const bool is_last = i + 1 == messages_.size();
    const TextSpan span{header_at + header.size(), is_last ? whole_.size() : footer_at + footer.size()};
    const bool overlaps_neighbor = (i > 0 && locate(i - 1).end > header_at) || (!is_last && locate(i + 1).begin < span.end);
    return overlaps_neighbor ? std::nullopt : std::optional(span);
  }

  // Returns the chat's first messages and those from `begin` to `end`. Reasoning templates render a turn differently once a user
  // message follows it anywhere, so the next of those is added.
  TurnFinder excerpt(std::size_t opening, std::size_t begin, std::size_t end) const {
    const auto at = [&](std::size_t i) { return messages_.begin() + static_cast<std::ptrdiff_t>(i); };
    std::vector<Value> messages = first(opening);
    messages.insert(messages.end(), at(begin), at(end));
    const auto user =
        std::find_if(at(end), messages_.end(), [](const Value& each) { return string_field(each, "role") == "user"; });
    if (user != messages_.end()) {
      messages.push_back(*user);
    }
    return of_other_chat(messages);
  }

  // Appends a few spans, as far as an excerpt from the previous turn on is rendered like the whole chat. Tells whether it did.
  bool find_in_window(std::span<const std::size_t> turns, std::vector<TextSpan>& spans) const {
    constexpr std::size_t kTurnsPerWindow = 4;
    const std::size_t known = spans.size(), end = std::min(known + kTurnsPerWindow, turns.size());
    const TurnFinder window = excerpt(turns.front(), turns[known - 1], end < turns.size() ? turns[end] + 1 : messages_.size());
    for (std::optional<TextSpan> previous = window.find(turns.front()); previous && spans.size() < end;) {
      const std::optional<TextSpan> span = window.find(turns[spans.size()] - turns[known - 1] + turns.front());
      const std::size_t at = spans.back().end, from = previous->end;
      if (!span || span->begin < from || whole_.compare(at, span->end - from, window.whole_, from, span->end - from) != 0) {
        break;
      }
      spans.push_back({at + span->begin - from, at + span->end - from});
      previous = span;
    }
    return spans.size() > known;
  }

  [[noreturn]] void refuse(std::size_t i) const {
    const std::optional<std::string> text = begin_of(i) ? render(i + 1) : render(i, /*asks=*/true);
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
    const std::size_t begin = valid_utf8_prefix(text.substr(0, at - std::min(at, kBefore)));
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
  std::string whole_;
};

}  // namespace

std::vector<TextSpan> assistant_spans(const ChatTemplate& chat_template, const ChatInput& input, const RenderedChat& rendered,
                                      TrainOn train_on) {
  const std::vector<Value> messages = jinja::iterate(input.messages);
  std::vector<std::size_t> turns = indices_of(messages, is_assistant);  // the response of each span
  const std::size_t last = turns.empty() ? 0 : turns.back();
  const auto is_trained = [&](std::size_t i) { return !is_masked(messages[i]) && (train_on != TrainOn::kLast || i == last); };
  std::vector<TextSpan> spans = rendered.generated;
  if (chat_template.marks_generation()) {
    if (std::ranges::all_of(turns, is_trained)) {
      return spans;
    }
    const std::vector<std::size_t> traced = responses_of_marks(chat_template, input);
    turns = traced.size() == spans.size() ? traced : turns;
  } else if (harmony::is_template(chat_template.source())) {
    spans = harmony::find_turns(rendered.text);
  } else {
    std::erase_if(turns, std::not_fn(is_trained));
    spans = TurnFinder(chat_template, input, messages, rendered.text).find_all(turns);
  }
  if (spans.size() != turns.size()) {
    fail(
        "{}: cannot tell which text is the assistant's, because the chat has {} responses, but its text has {}. A message may "
        "contain the header of a response",
        chat_template.name(), turns.size(), spans.size());
  }
  std::vector<TextSpan> trained;
  for (std::size_t i = 0; i < turns.size(); ++i) {
    if (is_trained(turns[i])) {
      trained.push_back(spans[i]);
    }
  }
  return trained;
}

}  // namespace rhea
