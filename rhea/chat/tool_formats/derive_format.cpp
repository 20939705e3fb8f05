// Derives a ResponseFormat from what a template renders between the sentinels of probe responses.
#include "rhea/chat/answer_end.h"
#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/normalize/normalize_message.h"
#include "rhea/chat/normalize/template_dialect.h"
#include "rhea/chat/response_format.h"
#include "rhea/chat/thinking.h"
#include "rhea/chat/tool_formats/literal_reader.h"
#include "rhea/core/failure.h"

namespace rhea {
namespace {

using jinja::Value;
using Calls = std::vector<ToolCall>;

constexpr std::string_view kUser = "QzUser";
constexpr std::string_view kThought = "QzThought";
constexpr std::string_view kText = "QzText";
constexpr std::string_view kString = "QzValue";
constexpr const char* kName = "qzname0";
constexpr const char* kNextName = "qzname1";

// An empty mark stands for the text's start or end.
std::optional<std::string> between(std::string_view text, std::string_view before, std::string_view behind) {
  const std::size_t begin = text.find(before);
  const std::size_t end = behind.empty() ? text.size() : text.find(behind, begin + before.size());
  if (begin == std::string_view::npos || end == std::string_view::npos) {
    return std::nullopt;
  }
  return std::string(text.substr(begin + before.size(), end - begin - before.size()));
}

std::string without_suffix(std::string_view text, std::string_view suffix) {
  return std::string(text.substr(0, text.size() - (text.ends_with(suffix) ? suffix.size() : 0)));
}

std::string_view last_mark(std::string_view text) {
  const std::size_t begin = text.find_last_of("<[");
  return text.substr(begin == std::string_view::npos ? 0 : begin);
}

// Returns the length of their common beginning, without half a tag.
std::size_t shared_length(std::string_view first, std::string_view second) {
  const std::string_view shared(first.begin(), std::ranges::mismatch(first, second).in1);
  const std::size_t bracket = shared.find_last_of("<>");
  return bracket != std::string_view::npos && shared[bracket] == '<' ? bracket : shared.size();
}

// Models leave out the id of a call, which their client makes up.
void add_spelling(Spellings& spellings, const std::optional<std::string>& text) {
  if (!text || std::ranges::count(spellings, *text) > 0) {
    return;
  }
  spellings.push_back(*text);
  const std::size_t id = text->find(kProbeId);
  if (const std::size_t begin = text->find_last_of("[,", id); id != std::string::npos && begin != std::string::npos) {
    const std::size_t end = id + kProbeId.size() + ((*text)[id - 1] == '"' ? 2 : 1);
    spellings.push_back(text->substr(0, begin) + text->substr(std::min(end, text->size())));
  }
}

class FormatProbes {
 public:
  FormatProbes(const ChatTemplate& chat, ChatInput fixed) : chat_(&chat), input_(std::move(fixed)), dialect_(chat, input_) {
    for (const bool thinks : {false, true}) {
      input_.variables.emplace_back(kThinkingVariable, thinks);
      prompts_.push_back(render(input_, {}));
    }
    answer_end_ = trimmed(between(turn("", kText, {}), kText, "").value_or(""));
  }

  ResponseFormat derive() {
    ResponseFormat format;
    const ThoughtMarks usual = thought_marks_in(chat_->source());
    format.thought_open = usual.open;
    format.thought_close = usual.close;
    if (harmony::is_template(chat_->source())) {
      format.call_stop = harmony::kCall;
      return format;
    }
    derive_thought(format);
    if (answer_end_.starts_with(format.thought_close)) {
      format.answer_close =
          answer_end_ == format.thought_close ? answer_end_ : without_suffix(answer_end_, last_mark(answer_end_));
    }
    for (const std::string_view thought : {std::string_view(), kThought}) {
      for (const Calls& calls : {Calls(), one_call("7301")}) {
        const auto opening = between(said(turn(thought, kText, calls), format), "", kText);
        if (opening && !trimmed(*opening).empty() && opening->find(kName) == std::string::npos) {
          add_spelling(format.answer_openings, std::string(trimmed(*opening)));
        }
      }
    }
    if (const std::string text = turn("", "", one_call("7301"));
        text.find(kName) != std::string::npos || text.find("qzkey0") != std::string::npos) {
      derive_calls(format);
    } else if (chat_->mentions("tool_calls")) {  // it has calls of its own, which may need more than the interpreter knows
      const Value call = make_calling_message({make_tool_call(tool_call_id(0), kName, Value::dictionary({}))}, kText);
      input_.tools = probe_tools();
      format.problem = failure_of([&] { chat_->render(input_.with_messages({make_message("user", kUser), call})); }).value_or("");
    }
    return format;
  }

 private:
  static Calls one_call(std::string_view value) { return {{kName, fmt::format(R"({{"qzkey0":{}}})", value)}}; }

  // Returns what follows the user's message; nothing if the template rejects the chat. Without a response, it is the prompt.
  [[nodiscard]] std::string render(const ChatInput& input, std::vector<Value> messages) const {
    const bool asks = messages.empty();
    messages.insert(messages.begin(), make_message("user", kUser));
    const std::string text = chat_->try_render(input, dialect_.adapt(std::move(messages), input.variables), asks).value_or("");
    const std::size_t asked = text.rfind(kUser);
    return asked == std::string::npos ? "" : text.substr(asked + kUser.size());
  }

  [[nodiscard]] std::string turn(std::string_view thought, std::string_view text, const Calls& calls) const {
    std::vector<Value> written;
    for (const ToolCall& call : calls) {
      written.push_back(make_tool_call(tool_call_id(written.size()), call.name, parse_if_string(call.arguments, "a probe")));
    }
    const Value response = calls.empty() ? make_message("assistant", text) : make_calling_message(written, text);
    ChatInput input = input_;
    input.tools = calls.empty() ? input.tools : probe_tools();
    return render(input, {with_field(response, "reasoning_content", thought.empty() ? Value() : thought)});
  }

  // Returns what the model writes after its reasoning, without what ends an answer.
  [[nodiscard]] std::string said(std::string_view text, const ResponseFormat& format) const {
    const std::size_t first = std::min(text.find(kText), text.find(kName));
    std::size_t begin = std::max(shared_length(text, prompts_.front()), shared_length(text, prompts_.back()));
    if (const std::size_t close = text.substr(0, first).rfind(format.thought_close); close != std::string_view::npos) {
      begin = std::max(begin, close + format.thought_close.size());
    }
    return without_suffix(trimmed(text.substr(begin)), answer_end_);
  }

  // Some templates write reasoning only beside a call.
  void derive_thought(ResponseFormat& format) const {
    for (const std::string& text : {turn(kThought, kText, {}), turn(kThought, "", one_call("7301"))}) {
      const std::string head = between(text, "", kThought).value_or("");
      const std::string tail = between(text, kThought, "").value_or("");
      const std::string_view own =
          std::string_view(head).substr(std::min(shared_length(head, prompts_.front()), shared_length(head, prompts_.back())));
      const std::string_view close = first_mark(tail);
      std::string_view open = trimmed(own);
      if (open.empty()) {  // the prompt opens the thought, perhaps with words that a finished chat lacks
        open = trimmed(std::string_view(prompts_.back()).substr(shared_length(head, prompts_.back())));
        open = open.empty() || open == close ? trimmed(last_mark(head)) : open;
      }
      if (!head.empty() && close.find_first_of("<[") == 0 && close != format.thought_close) {
        format.thought_open = open;
        format.thought_close = close;
        return;
      }
    }
  }

  // A call may end at any tag of `last` from where no argument can follow.
  void derive_end(const std::string& arguments, std::string_view before, const Spellings& more, const ResponseFormat& format,
                  CallEnd& end) const {
    const std::string two = turn("", "", {{kName, arguments}, {kNextName, arguments}});
    add_spelling(end.next, dialect_.takes_single_calls() ? std::nullopt : between(two, before, kNextName));
    Spellings whole;
    add_spelling(whole, between(said(turn("", "", {{kName, arguments}}), format), before, ""));
    for (const std::string_view last : whole) {
      for (std::size_t size = 0; size <= last.size(); ++size) {
        const std::string part(last.substr(0, size));
        const auto begins_so = [&part](const std::string& text) { return match_spelling({part}, text) != std::string::npos; };
        const bool is_border = size == 0 || std::string_view(">])}").find(part.back()) != std::string_view::npos;
        const bool is_open = trimmed(last.substr(size)).find_first_of("])},") == 0;
        if (size == last.size() || (is_border && !is_open && std::ranges::none_of(more, begins_so))) {
          add_spelling(end.last, part);
        }
      }
    }
  }

  void derive_pairs(const std::string& text, CallSyntax& syntax) const {
    add_spelling(syntax.arguments, between(text, kName, "qzkey0"));
    const std::string reversed = turn("", "", {{kName, R"({"qzkey0":7301,"qzkey1":"QzValue"})"}});
    syntax.separator = {between(reversed, "7301", "qzkey1").value_or(",")};
    const std::string closing = between(text, kString, "qzkey1").value_or("");
    syntax.string_close = without_suffix(closing, syntax.separator.front());
    if (turn("", "", one_call(R"("QzValue\\")")).find(R"(QzValue\\)") == std::string::npos) {
      add_spelling(syntax.string_open, between(text, "qzkey0", kString));
    }
    for (const auto& [json, python] : {std::pair("7301", "7301"),
                                       {"73.5", "73.5"},
                                       {"true", "True"},
                                       {"null", "None"},
                                       {"[7301]", "[7301"},
                                       {R"({"a":7301})", "{"}}) {
      const std::string rest = between(turn("", "", one_call(json)), "qzkey0", "").value_or("");
      const std::size_t at = rest.find(python) != std::string::npos ? rest.find(python) : rest.rfind(json);
      add_spelling(syntax.literal_open, at == std::string::npos ? std::nullopt : std::optional(rest.substr(0, at)));
    }
  }

  void derive_openings(const ResponseFormat& format, CallSyntax& syntax) const {
    for (const std::string_view thought : {std::string_view(), kThought}) {
      const std::string opening = between(said(turn(thought, "", one_call("7301")), format), "", kName).value_or("");
      const bool is_tag = opening.starts_with('<') || (opening.starts_with('[') && first_mark(opening).ends_with(']'));
      add_spelling(is_tag ? syntax.openings : syntax.first_openings, opening);
    }
    const std::string beside = between(turn("", kText, one_call("7301")), kText, kName).value_or("");
    if (!trimmed(beside).empty()) {
      add_spelling(syntax.openings, beside.substr(after_spaces(beside, 0)));
    }
  }

  void derive_calls(ResponseFormat& format) const {
    CallSyntax syntax;
    derive_openings(format, syntax);
    const std::string listed = between(turn("", "", one_call(R"(["QzValue"])")), "qzkey0", kString).value_or("");
    const std::string_view quote = trimmed(std::string_view(listed).substr(listed.rfind('[') + 1));
    syntax.quote = quote.size() > 1 && listed.rfind('[') != std::string::npos ? quote : "";
    const std::string arguments = R"({"qzkey0":"QzValue","qzkey1":7301})";
    const std::string text = turn("", "", {{kName, arguments}});
    const std::size_t brace = text.rfind('{', text.find("qzkey0"));
    const std::size_t close = text.find('}', text.find("7301"));
    std::string last_value = "7301";
    if (brace < close && close != std::string::npos &&
        read_whole_literal(text.substr(brace, close + 1 - brace), syntax.quote) == arguments) {
      add_spelling(syntax.arguments, between(text.substr(0, brace + 1), kName, ""));
      last_value += between(text, last_value, "}").value_or("") + "}";
    } else {
      derive_pairs(text, syntax);
    }
    syntax.sorts_keys = between(turn("", "", {{kName, R"({"qzkey1":1,"qzkey0":2})"}}), "qzkey0", "qzkey1").has_value();
    derive_end(arguments, last_value, syntax.separator, format, syntax.after_arguments);
    derive_end("{}", kName, syntax.arguments, format, syntax.after_name);
    const std::string_view stop = last_mark(trimmed(text));
    const auto has_stop = [stop](const std::string& next) { return next.find(stop) != std::string::npos; };
    if (ends_turns_with_next_role(*chat_)) {
      format.call_stop = kToolRoleToken;
    } else if (!trimmed(text).ends_with(answer_end_) && std::ranges::none_of(syntax.after_arguments.next, has_stop)) {
      format.call_stop = stop;
    }
    format.calls = std::move(syntax);
    format.has_common_calls = first_failure(format).empty();
    if (const std::string failure = format.has_common_calls ? "" : first_failure(format); !failure.empty()) {
      format.problem = fmt::format("{}: Rhea cannot parse the tool calls that this chat template writes, such as {:?}",
                                   chat_->name(), failure);
    }
  }

  // Returns the first response that is not read back as it was given.
  [[nodiscard]] std::string first_failure(const ResponseFormat& format) const {
    const ToolCall typed = {kName, R"({"a":true,"b":-2.5,"c":"5","d":"São Paulo"})"};
    const ToolCall nested = {"db-query.v2", R"({"filter":{"ids":[1,2],"tag":"x y"},"rows":[{"k":"v"}]})"};
    const ToolCall code = {kName, R"({"code":"  if a < b:\n    print(\"x\\n\", {1: 2})\n","path":"it's.py"})"};
    for (const Calls& calls : {Calls{typed}, {{kName, "{}"}}, {code}, {typed, {"now", "{}"}, nested}}) {
      const std::string text = said(turn("", "", calls), format);
      const std::optional<ToolCallResponse> read = format.read_calls(text, {.types = {{{kName, "c"}, {"string"}}}});
      if ((calls.size() == 1 || !dialect_.takes_single_calls()) &&
          (!read || read->calls != calls || !trimmed(read->content).empty())) {
        return text.empty() ? "none" : text;
      }
    }
    return {};
  }

  const ChatTemplate* chat_;
  ChatInput input_;
  TemplateDialect dialect_;
  std::vector<std::string> prompts_;  // without and with thinking
  std::string answer_end_;
};

}  // namespace

ResponseFormat ResponseFormat::of(const ChatTemplate& chat, ChatInput fixed) {
  if (chat.tool_use() != nullptr) {
    fixed.tools = probe_tools();
  }
  return FormatProbes(chat.tool_use() != nullptr ? *chat.tool_use() : chat, std::move(fixed)).derive();
}

}  // namespace rhea
