#include "rhea/data/sample_formats/checks/raw_bodies.h"

#include "rhea/core/lower_case.h"
#include "rhea/core/text.h"
#include "rhea/data/sample_formats/logs/api_bodies.h"
#include "rhea/data/sample_formats/logs/logged_request.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/hub/api_reply.h"
#include "rhea/hub/bodies/members.h"

#include <algorithm>
#include <array>
#include <cctype>

namespace rhea {
namespace {

constexpr std::string_view kRawRequest = "an API's request";
constexpr std::string_view kRawReply = "an API's reply";
constexpr std::string_view kRawError = "an API's error";
constexpr std::string_view kCutJson = "JSON that is cut short";
constexpr std::size_t kLongestPrefix = 80;  // before a body

std::string_view leading_identifier(std::string_view text) {
  return {text.begin(), std::ranges::find_if(text, [](unsigned char c) { return std::isalnum(c) == 0 && c != '_' && c != '.'; })};
}

// The keys of a text that need not be valid: "key":, 'key':, \"key\": or key=.
class WrittenKeys {
 public:
  explicit WrittenKeys(std::string_view text) {
    while (!text.empty()) {
      const std::string_view word = leading_identifier(text);
      text.remove_prefix(std::max<std::size_t>(word.size(), 1));
      if (!word.empty() &&
          (text.starts_with('=') || text.starts_with("\":") || text.starts_with("':") || text.starts_with("\\\":"))) {
        keys_.push_back(word);
      }
    }
  }

  [[nodiscard]] bool has(MemberNames names) const {
    return std::ranges::any_of(keys_, [names](std::string_view key) { return is_spelling_of(key, names); });
  }

  // Whatever its layout, a reply tells why it ended or counts its tokens.
  [[nodiscard]] bool describe_generation() const {
    return has({"finish_reason", "response_metadata", "usage_metadata", "generated_text"}) ||
           (has({"done_reason", "completion_reason"}) && has({"model", "output_text", "token_count", "eval_count"})) ||
           (has({"usage"}) && has({"stop_reason", "completion_tokens", "output_tokens", "total_tokens"})) ||
           (has({"choices"}) && has({"delta", "object"}) && has({"content", "model"}));
  }

  [[nodiscard]] bool begin_envelope() const {
    return (has({"role"}) && has({"content", "parts", "messages", "message"})) ||
           (has({"model"}) && has({"messages", "object"})) || (has({"choices"}) && has({"message", "index"}));
  }

 private:
  std::vector<std::string_view> keys_;
};

// Tells whether the text opens an object, and never closes it.
bool is_cut_structure(std::string_view text) {
  if (!begins_as_structure(text)) {
    return false;
  }
  std::int64_t depth = 0;
  char quote = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '\\') {
      ++i;
    } else if (quote != 0) {
      quote = c == quote ? '\0' : quote;
    } else if (c == '"' || c == '\'') {
      quote = c;
    } else if (c == '{' || c == '[') {
      ++depth;
    } else if ((c == '}' || c == ']') && --depth == 0) {
      return false;
    }
  }
  return true;
}

bool is_event_stream(std::string_view text) {
  return text.starts_with("data: {") || text.starts_with("data:{") || text.starts_with("event: ");
}

// Such as ChatCompletion(id='c', ...), a list of such, or LangChain's content='Yes.' response_metadata={...}. Code looks alike,
// so several lines need more evidence.
bool is_printed_object(std::string_view text) {
  text.remove_prefix(text.starts_with('[') ? 1 : 0);
  const std::string_view name = leading_identifier(text);
  const std::string_view rest = text.substr(name.size());
  if (name.empty() || (!rest.starts_with('(') && !rest.starts_with('='))) {
    return false;
  }
  if (text.find('\n') == std::string_view::npos) {
    return true;
  }
  const WrittenKeys keys(text);
  return keys.has({"finish_reason"}) && keys.has({"usage_metadata"});
}

// JSON that was encoded twice, printed as bytes, or has Python objects in it.
bool is_damaged_structure(std::string_view text) {
  const bool is_quoted = text.starts_with("\"{") || text.starts_with("b'{");
  return is_quoted || (begins_as_structure(text) && (text.ends_with('}') || text.ends_with(']')));
}

bool has_words(std::string_view text, std::string_view words) {
  const auto letter = [](unsigned char c) { return c == '_' ? ' ' : std::tolower(c); };
  return !std::ranges::search(text, words, {}, letter, letter).empty();
}

// The shape of an error does not tell whose it is. These are failures of a service, not findings about a prompt.
bool tells_of_outage(std::string_view text, std::string_view prompt) {
  constexpr auto kOutages = std::to_array<std::string_view>(
      {"rate limit", "ratelimit", "too many requests", "quota", "overloaded", "timed out", "timeout", "time-out", "bad gateway",
       "service unavailable", "server error", "api key", "context length", "invalid request error", "resource exhausted"});
  return std::ranges::any_of(kOutages, [text](std::string_view words) { return has_words(text, words); }) &&
         std::ranges::none_of(kOutages, [prompt](std::string_view words) { return has_words(prompt, words); });
}

RawBody error_in_json(const JsonView& body, const ApiReply& reply, std::string_view text, std::string_view prompt) {
  constexpr std::size_t kCompared = 100;
  const ApiError& error = reply.error;
  const WrittenKeys keys(text);
  const bool is_described = keys.has({"message"}) && !error.message.empty() && (keys.has({"error"}) || keys.has({"object"}));
  const bool is_bare = names_member(body, {"error", "detail", "message"}) && body.names().size() == 1;
  const bool has_outage_status = (error.status == 429 || error.status >= 500) && !has_words(prompt, std::to_string(error.status));
  if (!is_described && !is_bare) {
    const bool is_outage = reply.ending == ReplyEnding::kError && tells_of_outage(text, prompt);
    return {.what = is_outage ? kRawError : "", .is_certain = is_outage && has_outage_status};
  }
  if (has_words(prompt, error.message.substr(0, kCompared))) {
    return {};
  }
  if (has_outage_status || keys.has({"param"}) || tells_of_outage(text, prompt)) {
    return {.what = kRawError, .is_certain = true};
  }
  return {.what = is_described || keys.has({"error"}) ? kRawError : ""};
}

// A client may print a status or a sentence before the body.
RawBody error_after_words(std::string_view text, std::string_view prompt) {
  const std::size_t begin = text.find('{');
  if (begin > kLongestPrefix) {
    return {};
  }
  JsonParser parser;
  const std::optional<JsonView> body = parse_structure(text.substr(begin), parser);
  return body ? error_in_json(*body, read_api_reply(*body), text.substr(begin), prompt) : RawBody();
}

// What str(e) gives for a lost call in the clients of OpenAI and Anthropic, perhaps after a word such as "Error:".
bool is_lost_call(std::string_view text) {
  const std::size_t colon = text.find(": ");
  const bool has_prefix = colon <= kLongestPrefix && has_words(text.substr(0, colon), "error");
  const std::string_view rest = has_prefix ? text.substr(colon + 2) : text;
  return rest == "Connection error." || rest == "Request timed out.";
}

// Clients begin an exception with its status, or name its class before a colon.
bool begins_as_exception(std::string_view text) {
  constexpr std::size_t kLongestHeading = 120;
  const int status = parse_number<int>(text.substr(0, 3)).value_or(0);
  const bool has_status = (status == 429 || (status >= 500 && status < 600)) && text.size() > 4 && text[3] == ' ' &&
                          std::isupper(static_cast<unsigned char>(text[4])) != 0;
  const std::size_t colon = text.find(':');
  const std::string_view heading = colon <= kLongestHeading ? text.substr(0, colon) : std::string_view();
  const auto is_in_heading = [heading](std::string_view mark) { return heading.find(mark) != std::string_view::npos; };
  return has_status || text.starts_with("Traceback (most recent call last):") ||
         std::ranges::any_of(std::array{"Exception)", "ConnectionPool("}, is_in_heading);
}

// A gateway's page, or an exception as a client prints it.
RawBody error_in_text(std::string_view text, std::string_view prompt) {
  constexpr std::size_t kHead = 300;
  if (is_lost_call(text)) {
    return {.what = kRawError, .is_certain = !has_words(prompt, "connect") && !has_words(prompt, "timed out")};
  }
  if (const RawBody found = error_after_words(text, prompt); found.is_certain) {
    return found;
  }
  if (begins_as_exception(text) && tells_of_outage(text, prompt)) {
    return {.what = kRawError};
  }
  const std::string_view head = text.substr(0, kHead);
  const std::string word = lower_case(std::string(leading_identifier(head)));
  if (word.ends_with("error") || word.ends_with("exception")) {
    const bool has_body = has_words(head, "error code: ") && has_words(head, " - {");
    const bool is_outage = head.substr(word.size()).starts_with(':') && tells_of_outage(head, prompt);
    return {.what = has_body || is_outage ? kRawError : "", .is_certain = has_body};
  }
  const bool is_page = head.starts_with('<') && has_words(head, "<html") && has_words(head, "50") && !has_words(prompt, "page");
  return is_page && tells_of_outage(head, prompt) ? RawBody{.what = kRawError, .is_certain = true} : RawBody();
}

// A logger may write a status or a time before a body, or markup around it. A question about that body looks the same.
bool has_body_after_words(std::string_view text) {
  constexpr std::size_t kLongestSuffix = 32;
  const std::size_t end = text.rfind('}');
  if (end == std::string_view::npos || text.size() - end > kLongestSuffix || text.find('{') > kLongestPrefix) {
    return false;
  }
  const WrittenKeys keys(text);
  return keys.describe_generation() || keys.begin_envelope();
}

bool is_count_of_tokens(std::string_view name, const JsonView& value) {
  const std::string lower = lower_case(std::string(name));
  return lower.find("tokens") != std::string::npos && !lower.starts_with("max") &&
         parse_number<double>(value.to_json()).has_value();
}

// A server or an application may keep a text with its model and its cost, and no finish reason.
bool accounts_for_text(const JsonView& body) {
  if (!names_member(body, {"model"}) || !find_member(body, {"content", "text", "response", "completion", "output"})) {
    return false;
  }
  const auto usage = find_member(body, {"usage"});
  return (usage && usage->is_object()) ||
         std::ranges::any_of(body.fields(), [](const auto& field) { return is_count_of_tokens(field.first, field.second); });
}

RawBody unparsed_body(std::string_view text, std::string_view what) {
  const bool is_cut = is_cut_structure(text);
  const bool is_structure = is_cut || is_damaged_structure(text) || is_event_stream(text);
  if (!is_structure && !is_printed_object(text)) {
    return {.what = has_body_after_words(text) ? what : ""};
  }
  const WrittenKeys keys(text);
  const bool is_printed_message = keys.has({"role"}) && keys.has({"refusal", "tool_calls"});
  const bool is_printed_part = text.starts_with('[') && keys.has({"text"}) && has_words(text, "type='text'");
  if (keys.describe_generation() || is_printed_message || is_printed_part || (is_structure && keys.begin_envelope())) {
    return {.what = what, .is_certain = true};
  }
  return {.what = is_cut ? kCutJson : ""};
}

}  // namespace

RawBody body_in_prompt(std::string_view text) {
  text = trimmed(text);
  JsonParser parser;
  const std::optional<JsonView> body = parse_structure(text, parser);
  if (!body) {
    return unparsed_body(text, kRawRequest);
  }
  if (read_api_reply(*body).has_envelope) {
    return {.what = kRawReply, .is_certain = true};
  }
  const LoggedRequest request(*body);
  const bool has_settings = has_generation_setting(*body) || (request.is_possible() && WrittenKeys(text).has({"model"}));
  return {.what = request.is_possible() || has_settings ? kRawRequest : "", .is_certain = request.is_certain() && has_settings};
}

RawBody body_in_response(std::string_view text, std::string_view prompt) {
  text = trimmed(text);
  JsonParser parser;
  const std::optional<JsonView> body = parse_structure(text, parser);
  if (!body) {
    const RawBody unparsed = unparsed_body(text, kRawReply);
    return unparsed.what.empty() ? error_in_text(text, prompt) : unparsed;
  }
  const ApiReply reply = read_api_reply(*body);
  const bool is_message = body->is_object() && reply.ending != ReplyEnding::kNotAReply && reply.ending != ReplyEnding::kError;
  if (reply.has_envelope || is_message || accounts_for_text(*body) || WrittenKeys(text).describe_generation()) {
    return {.what = kRawReply, .is_certain = true};
  }
  if (WrittenKeys(text).begin_envelope() && has_words(text, "assistant")) {
    return {.what = kRawReply};
  }
  return error_in_json(*body, reply, text, prompt);
}

bool is_trace_of_failure(std::string_view text) {
  constexpr auto kStatusLines =
      std::to_array<std::string_view>({"too many requests", "internal server error", "bad gateway", "service unavailable",
                                       "gateway timeout", "connection error", "request timed out"});
  const std::string line = lower_case(std::string(trimmed(text, "0123456789:. \r\n")));
  JsonParser parser;
  const std::optional<JsonView> body = parse_structure(trimmed(text), parser);
  const bool is_answer_in_json =
      body && read_api_reply(*body).ending == ReplyEnding::kNotAReply && !names_member(*body, {"status_code"});
  return std::ranges::count(kStatusLines, line) > 0 || (!is_answer_in_json && resembles_api_output(line));
}

}  // namespace rhea
