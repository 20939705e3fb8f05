#include "rhea/data/sample_formats/logs/logged_messages.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/normalize/normalize_message.h"
#include "rhea/core/error.h"
#include "rhea/core/text.h"

#include <algorithm>
#include <array>

namespace rhea {
namespace {

// Returns nothing for a value that is neither 0 nor 1.
std::optional<bool> as_flag(const jinja::Value& value) {
  const auto number = value.is_string() ? parse_number<double>(*value.string()) : jinja::to_number(value);
  return number == 0.0 || number == 1.0 ? std::optional(number == 1.0) : std::nullopt;
}

constexpr std::array kLossFlags = {std::pair("loss", false), std::pair("loss_weight", false),
                                   std::pair("masked", true)};  // with the values that exclude

// Axolotl's train_detail excludes parts of a message. Rhea can only exclude all of it.
bool is_excluded_by_flags(const jinja::Value& message) {
  const auto is_trained = [](const jinja::Value& part) { return get_field(part, "train").truth(); };
  const auto excludes = [&message](const auto& flag) { return as_flag(get_field(message, flag.first)) == flag.second; };
  return !std::ranges::all_of(list_field(message, "train_detail"), is_trained) || std::ranges::any_of(kLossFlags, excludes);
}

void require_boolean_flags(const jinja::Value& response, const std::string& place) {
  for (const auto& [key, excluding] : kLossFlags) {
    if (const jinja::Value value = get_field(response, key); !value.is_none() && !as_flag(value)) {
      fail_usage("{}: a response's {:?} is neither true nor false. To weight whole records, use dataset.weight_column", place,
                 key);
    }
  }
}

bool continues_turn(const jinja::Value& before, const jinja::Value& message) {
  const auto is_trained = [](const jinja::Value& own) { return !is_masked(own) && !is_excluded_by_flags(own); };
  if (!is_assistant(before) || !is_assistant(message) || is_trained(before) != is_trained(message)) {
    return false;
  }
  const bool only_thinks = has_reasoning(before) && content_text(before).empty() && !get_field(before, "tool_calls").truth();
  const bool has_text = !trimmed(content_text(message)).empty();
  return only_thinks || (!has_text && (get_field(message, "tool_calls").truth() || has_reasoning(message)));
}

jinja::Value joined_turn(jinja::Value before, const jinja::Value& message) {
  if (!trimmed(content_text(message)).empty()) {
    before = with_field(before, "content", get_field(message, "content"));
  }
  for (const std::string_view key : kReasoningKeys) {
    const std::string earlier(string_field(before, key));
    if (const std::string_view later = string_field(message, key); !later.empty()) {
      before = with_field(before, key, fmt::format("{}{}{}", earlier, earlier.empty() ? "" : "\n\n", later));
    }
  }
  std::vector<jinja::Value> calls = list_field(before, "tool_calls");
  std::ranges::move(list_field(message, "tool_calls"), std::back_inserter(calls));
  return calls.empty() ? before : with_field(before, "tool_calls", jinja::Value::list(std::move(calls)));
}

// Returns the length of the \u escapes for characters beyond ASCII that the text begins with.
std::size_t leading_escapes(std::string_view json) {
  constexpr std::size_t kEscape = 6;
  std::size_t size = 0;
  for (; json.size() >= kEscape && json.starts_with("\\u"); json.remove_prefix(kEscape)) {
    if (json.substr(2, 2) == "00" && json[4] < '8') {
      break;
    }
    size += kEscape;
  }
  return size;
}

// Keeps the spacing, and escapes that stand for no character.
std::string without_unicode_escapes(std::string_view json) {
  std::string text;
  while (!json.empty()) {
    const std::size_t escapes = leading_escapes(json);
    const std::size_t other = json.front() == '\\' ? 2 : 1;
    const std::string_view piece = json.substr(0, escapes > 0 ? escapes : other);
    try {
      text += escapes > 0 ? jinja::to_text(parse_if_string(fmt::format("\"{}\"", piece), "escapes")) : std::string(piece);
    } catch (const jinja::Problem&) {
      text += piece;
    }
    json.remove_prefix(piece.size());
  }
  return text;
}

jinja::Value with_unescaped_calls(const jinja::Value& message) {
  std::vector<jinja::Value> calls = list_field(message, "tool_calls");
  for (jinja::Value& call : calls) {
    const jinja::Value function = get_field(call, "function");
    if (const std::string_view arguments = string_field(function, "arguments"); arguments.find("\\u") != std::string_view::npos) {
      call = with_field(call, "function", with_field(function, "arguments", without_unicode_escapes(arguments)));
    }
  }
  return calls.empty() ? message : with_field(message, "tool_calls", jinja::Value::list(std::move(calls)));
}

}  // namespace

std::vector<jinja::Value> join_split_turns(const std::vector<jinja::Value>& messages) {
  std::vector<jinja::Value> turns;
  for (const jinja::Value& message : messages) {
    if (!turns.empty() && continues_turn(turns.back(), message)) {
      turns.back() = joined_turn(turns.back(), message);
    } else {
      turns.push_back(message);
    }
  }
  return turns;
}

std::vector<jinja::Value> without_commentary(const std::vector<jinja::Value>& messages) {
  std::vector<jinja::Value> kept;
  for (const jinja::Value& message : messages) {
    const bool is_final = string_field(message, "phase") == "final_answer";
    while (is_final && !kept.empty() && string_field(kept.back(), "phase") == "commentary") {
      kept.pop_back();
    }
    kept.push_back(message);
  }
  return kept;
}

void interpret_messages(std::vector<jinja::Value>& messages, const std::string& place) {
  for (jinja::Value& message : messages) {
    if (is_assistant(message)) {
      require_boolean_flags(message, place);
      message = is_excluded_by_flags(message) ? with_field(message, "weight", 0) : message;
    }
    message = with_unescaped_calls(message);
  }
}

}  // namespace rhea
