#include "rhea/chat/response_format.h"

#include "rhea/chat/tool_formats/literal_reader.h"

namespace rhea {

std::string_view first_mark(std::string_view spelling) {
  spelling = trimmed(spelling);
  const std::size_t close = spelling.find_first_of(spelling.starts_with('[') ? "]" : ">");
  const bool is_tag = close != std::string_view::npos && spelling.find_first_of("<[") == 0;
  return spelling.substr(0, is_tag ? close + 1 : spelling.find_first_of(kSpaces));
}

const ResponseFormat& ResponseFormat::common() {
  static const ResponseFormat format;
  return format;
}

std::string_view ResponseFormat::thought_opened_by(std::string_view prompt) const {
  const auto is_opened = [prompt](const ThoughtMarks& marks) { return trimmed(prompt).ends_with(trimmed(marks.open)); };
  const auto* const usual = std::ranges::find_if(kThoughtMarks, is_opened);
  if (is_opened(thought())) {
    return thought_open;
  }
  return usual == kThoughtMarks.end() ? "" : usual->open;
}

bool ResponseFormat::is_thought_mark(const Tokenizer& tokenizer, std::string_view token) const {
  const auto has_it = [token](const std::string& text) { return text.find(token) != std::string::npos; };
  return is_thought_token(tokenizer, token) || has_it(thought_open) || has_it(thought_close) || has_it(answer_close) ||
         std::ranges::any_of(answer_openings, has_it);
}

bool ResponseFormat::is_call_mark(std::string_view token) const {
  const CallSyntax syntax = calls.value_or(CallSyntax());
  const auto has_it = [token](const Spellings& spellings) {
    return std::ranges::any_of(spellings, [token](const std::string& text) { return text.find(token) != std::string::npos; });
  };
  return has_it(syntax.openings) || has_it(syntax.first_openings) || has_it(syntax.arguments) || has_it(syntax.separator) ||
         has_it(syntax.literal_open) || has_it(syntax.string_open) || has_it({syntax.quote, syntax.string_close}) ||
         has_it(syntax.after_arguments.next) || has_it(syntax.after_arguments.last) || token == kHermesOpen ||
         token == kHermesClose;
}

Spellings ResponseFormat::call_markers() const {
  Spellings markers = {std::string(kHermesOpen), std::string(harmony::kStart)};
  for (const std::string& opening : calls ? calls->openings : Spellings()) {
    const std::string_view mark = first_mark(opening);
    markers.emplace_back(mark.substr(0, mark.find_first_of(kSpaces)));
  }
  return markers;
}

std::optional<ToolCallResponse> ResponseFormat::read_calls(std::string_view text, const TextParameters& texts) const {
  if (has_common_calls) {
    return read_tool_calls(text);
  }
  std::optional<ToolCallResponse> own = calls ? read_tool_calls(*calls, text, texts) : std::nullopt;
  if (own && !own->calls.empty()) {
    return own;
  }
  std::optional<ToolCallResponse> usual = read_tool_calls(text);
  const bool is_malformed =
      !own && calls && (calls->first_openings.empty() || match_spelling(calls->first_openings, text) == text.npos);
  return is_malformed && usual && usual->calls.empty() ? std::nullopt : usual;
}

std::string ResponseFormat::in_common_form(std::string_view response, const TextParameters& texts) const {
  const auto skip_opening = [&] {
    response.remove_prefix(std::max<std::size_t>(match_spelling(answer_openings, response) + 1, 1) - 1);
  };
  skip_opening();
  response.remove_suffix(response.ends_with(answer_close) ? answer_close.size() : 0);
  std::string head;
  if (std::ranges::count(kThoughtMarks, thought_close, &ThoughtMarks::close) > 0 || harmony::is_response(response)) {
    head = response.substr(0, has_unfinished_reasoning(response) ? response.size() : reasoning_length(response));
    response.remove_prefix(head.size());
  } else if (consume_mark(response, thought_open) || response.find(thought_close) != std::string_view::npos) {
    head = fmt::format("{}{}", common().thought_open, take_before(response, thought_close));
    head += consume_mark(response, thought_close) ? common().thought_close : "";
  }
  skip_opening();
  const std::optional<ToolCallResponse> read = has_common_calls ? ToolCallResponse() : read_calls(response, texts);
  if (read && !read->calls.empty()) {
    return head + read->content + write_tool_calls(read->calls);
  }
  return fmt::format("{}{}{}", head, response, !read && read_tool_calls(response) ? kHermesOpen : "");
}

}  // namespace rhea
