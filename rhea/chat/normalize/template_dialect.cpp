#include "rhea/chat/normalize/template_dialect.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/normalize/normalize_message.h"
#include "rhea/chat/thought_marks.h"
#include "rhea/chat/tool_calls.h"
#include "rhea/chat/tool_formats/literal_reader.h"

#include <algorithm>
#include <map>
#include <optional>
#include <ranges>
#include <span>
#include <utility>

namespace rhea {
namespace {

using jinja::Value;

constexpr std::string_view kProbeCallId = "a12345678";

Value probe_call(const Value& arguments, std::string_view id = kProbeCallId) {
  return make_tool_call(id, "lookup", arguments);
}

// Returns the shortest conversation in which `role` has this content.
std::vector<Value> probe_conversation(std::string_view role, const Value& content, const Value& call) {
  const Value message = Value::dictionary({{"role", role}, {"content", content}}), user = make_message("user", "Hello");
  if (role == "user") {
    return {message};
  }
  if (role == "system") {
    return {message, user};
  }
  if (role == "assistant") {
    return {user, message};
  }
  return {user, call, with_field(message, "tool_call_id", kProbeCallId)};
}

// Tells whether both probe words are rendered, and none of the `symptoms` of a wrong form.
bool passes_probe(const ChatTemplate& chat_template, const ChatInput& input, std::vector<Value> messages,
                  std::initializer_list<std::string_view> symptoms = {}) {
  const std::string text = chat_template.try_render(input, std::move(messages)).value_or("");
  const auto occurs = [&](std::string_view word) { return text.find(word) != std::string::npos; };
  return occurs("probe_a") && occurs("probe_b") && std::ranges::none_of(symptoms, occurs);
}

// Calls are numbered through the whole chat, since a result may answer one of an earlier message.
using CallNumbers = std::multimap<std::string, std::size_t, std::less<>>;  // by id
using ByCallNumber = std::multimap<std::size_t, Value>;

// A result whose id does not name one of the `open` calls answers the earliest from `first` on that has no other.
ByCallNumber number_results(std::span<const Value> results, const CallNumbers& open, std::size_t first) {
  ByCallNumber numbered;
  std::vector<Value> others;
  for (const Value& result : results) {
    const auto [call, end] = open.equal_range(string_field(result, "tool_call_id"));
    if (call != end && std::next(call) == end && !call->first.empty()) {
      numbered.emplace(call->second, result);
    } else {
      others.push_back(result);
    }
  }
  for (const Value& result : others) {
    while (numbered.contains(first)) {
      ++first;
    }
    numbered.emplace(first, result);
  }
  return numbered;
}

// Gemma 4's template takes all missing ids for the same one.
void add_missing_ids(std::vector<Value>& calls, ByCallNumber& results) {
  for (auto& [number, result] : results) {
    if (number < calls.size() && get_field(calls[number], "id").is_none() && get_field(result, "tool_call_id").is_none()) {
      calls[number] = with_field(calls[number], "id", tool_call_id(number));
      result = with_field(result, "tool_call_id", tool_call_id(number));
    }
  }
}

// Mistral's templates demand nine characters.
void shorten_ids(std::vector<Value>& calls, std::size_t first, ByCallNumber& results) {
  for (std::size_t i = first; i < calls.size(); ++i) {
    if (string_field(calls[i], "id").size() != kProbeCallId.size()) {
      calls[i] = with_field(calls[i], "id", tool_call_id(i));
    }
  }
  for (auto& [number, result] : results) {
    result = number < calls.size() ? with_field(result, "tool_call_id", get_field(calls[number], "id")) : result;
  }
}

// Gives each call from `first` on a message of its own, before its results. The first keeps the text and the reasoning.
void insert_single_calls(Value message, const std::vector<Value>& calls, std::size_t first, ByCallNumber& results) {
  for (std::size_t i = first; i < calls.size(); ++i) {
    results.emplace_hint(results.lower_bound(i), i, with_field(message, "tool_calls", Value::list({calls[i]})));
    message = with_field(without_reasoning(message), "content", "");
  }
}

// Hermes' layout has its calls as text, and announces results in these tags.
Value results_as_text(std::span<const Value> results) {
  std::string text;
  for (const Value& result : results) {
    text += fmt::format("<tool_response>\n{}\n</tool_response>\n", content_text(result));
  }
  return make_message("user", trimmed(text));
}

// Writes the defaults of enums as text.
Value with_text_defaults(const Value& schema) {
  if (schema.dictionary() == nullptr) {
    return schema;
  }
  std::vector<std::pair<std::string, Value>> members;
  for (const auto& [name, value] : schema.dictionary()->items) {
    const bool is_default = name == "default" && !value.is_string() && get_field(schema, "enum").is_list_or_tuple();
    members.emplace_back(name, is_default ? Value(jinja::to_json(value, {})) : with_text_defaults(value));
  }
  return Value::dictionary(std::move(members));
}

}  // namespace

Value probe_tools() {
  const Value query = Value::dictionary({{"type", "string"}, {"description", "A word"}});
  const Value parameters = Value::dictionary(
      {{"type", "object"}, {"properties", Value::dictionary({{"query", query}})}, {"required", Value::list({"query"})}});
  const Value function = Value::dictionary({{"name", "lookup"}, {"description", "Looks it up"}, {"parameters", parameters}});
  return Value::list({Value::dictionary({{"type", "function"}, {"function", function}})});
}

TemplateDialect::TemplateDialect(const ChatTemplate& chat_template, const ChatInput& fixed) {
  const Value object = Value::dictionary({{"probe_a", "probe_b"}});
  const Value parts = Value::list({make_text_part("probe_a"), make_text_part("probe_b")});
  const Value user = make_message("user", "Hello");
  takes_object_arguments_ =
      passes_probe(chat_template, fixed, {user, make_calling_message({probe_call(object)})}, {"{'probe_a'"});
  takes_string_arguments_ =
      passes_probe(chat_template, fixed, {user, make_calling_message({probe_call(jinja::to_json(object, {}))})}, {"\\\"probe_a"});
  const Value call =
      make_calling_message({adapt_call(probe_call(Value::dictionary({{"query", "tea"}})))});  // it has no probe words
  for (const char* role : {"system", "user", "assistant", "tool", "ipython"}) {
    if (passes_probe(chat_template, fixed, probe_conversation(role, parts, call), {"'text'", "\"text\""})) {
      roles_with_parts_.emplace(role);
    }
    if (passes_probe(chat_template, fixed, probe_conversation(role, object, call), {"'probe_a'"})) {
      roles_with_objects_.emplace(role);
    }
  }
  const Value answer = make_message("assistant", "So.");
  needs_call_before_result_ =
      !passes_probe(chat_template, fixed, {user, answer, make_message("tool", "probe_a probe_b"), answer});
  probe_reasoning(chat_template, fixed);
  if (renders_tool_calls()) {
    probe_calls(chat_template, fixed);
    probe_definitions(chat_template, fixed);
  }
}

void TemplateDialect::probe_reasoning(const ChatTemplate& chat_template, ChatInput fixed) {
  fixed.variables.emplace_back(kThinkingVariable, true);
  const Value user = make_message("user", "Hello");
  const Value thinking = with_field(make_message("assistant", "probe_b"), "reasoning_content", "probe_a");
  const bool reads_field = passes_probe(chat_template, fixed, {user, thinking});
  const Value call = with_field(make_calling_message({adapt_call(probe_call(Value::dictionary({{"query", "probe_b"}})))}),
                                "reasoning_content", "probe_a");
  const std::string answered = chat_template.try_render(fixed, {user, make_message("assistant", "So.")}).value_or("");
  const bool writes_empty_thought = answered.find(kThinkClose, answered.rfind("Hello")) != std::string::npos;
  separates_reasoning_ = reads_field || writes_empty_thought || passes_probe(chat_template, fixed, {user, call}) ||
                         thought_marks_in(chat_template.source()).close != kThinkClose;
  const std::string mention = "probe_a </think> probe_b";
  const auto rendered = chat_template.try_render(fixed, {user, make_message("assistant", mention)});
  splits_mentions_ = reads_field && rendered && rendered->find(mention) == std::string::npos;
}

void TemplateDialect::probe_calls(const ChatTemplate& chat_template, const ChatInput& fixed) {
  const Value user = make_message("user", "Hello");
  const Value first = adapt_call(probe_call(Value::dictionary({{"query", "probe_a"}})));
  const Value second = adapt_call(probe_call(Value::dictionary({{"query", "probe_b"}}), "b12345678"));
  takes_single_calls_ = !passes_probe(chat_template, fixed, {user, make_calling_message({first, second})});
  needs_short_ids_ = !chat_template.try_render(fixed, {user, make_calling_message({with_field(first, "id", "call_12345678")})});
  const auto thinking = [&](std::string_view text) {
    return with_field(make_calling_message({first}, text), "reasoning_content", "probe_b");
  };
  const bool rejects_both =
      passes_probe(chat_template, fixed, {user, thinking("")}) && !chat_template.try_render(fixed, {user, thinking("So.")});
  // Gemma 4's template writes the text behind the result, where the model cannot have said it.
  const Value result = with_field(make_message("tool", "probe_c"), "tool_call_id", kProbeCallId);
  const std::string text = chat_template.try_render(fixed, {user, thinking("probe_d"), result}).value_or("");
  thinks_beside_calls_ = rejects_both || text.find("probe_d", text.find("probe_c")) != std::string::npos;
  thinking_ = thinks_beside_calls_ ? thinking_support(chat_template) : thinking_;
}

void TemplateDialect::probe_definitions(const ChatTemplate& chat_template, ChatInput fixed) {
  const Value function = get_field(jinja::iterate(probe_tools()).front(), "function");
  const auto renders = [&](const Value& definition) {
    fixed.tools = Value::list({Value::dictionary({{"type", "function"}, {"function", definition}})});
    return chat_template.try_render(fixed, {make_message("user", "Hello")}).has_value();
  };
  if (!renders(function)) {
    return;
  }
  const Value parameters = get_field(function, "parameters");
  needs_descriptions_ = !renders(Value::dictionary({{"name", "lookup"}, {"parameters", parameters}}));
  const Value days =
      Value::dictionary({{"type", "integer"}, {"description", "Days"}, {"enum", Value::list({1, 7})}, {"default", 1}});
  const Value with_default = with_field(parameters, "properties", Value::dictionary({{"query", days}}));
  needs_text_defaults_ = !renders(with_field(function, "parameters", with_default));
}

bool TemplateDialect::drops_text_beside_calls(const TemplateVariables& variables) const {
  const auto given =
      std::ranges::find(variables.rbegin(), variables.rend(), kThinkingVariable, &TemplateVariables::value_type::first);
  const bool is_off = given == variables.rend() ? thinking_ == ThinkingSupport::kOffByDefault : !given->second.truth();
  return separates_reasoning_ && thinking_ != ThinkingSupport::kNone && is_off;
}

std::vector<Value> TemplateDialect::adapt(std::vector<Value> messages, const TemplateVariables& variables) const {
  messages = with_ordered_results(messages);
  for (Value& message : messages) {
    message = adapt_message(is_assistant(message) ? adapt_reasoning(message, drops_text_beside_calls(variables)) : message);
  }
  return messages;
}

// Most templates write no ids, so only its place ties a result to its call.
std::vector<Value> TemplateDialect::with_ordered_results(const std::vector<Value>& messages) const {
  std::vector<Value> ordered;
  std::vector<Value> calls;
  CallNumbers open;
  for (auto next = messages.begin(); next != messages.end();) {
    const Value& message = *next++;
    const auto end = std::find_if(next, messages.end(), [](const Value& each) { return string_field(each, "role") != "tool"; });
    const std::span<const Value> given(std::exchange(next, end), end);
    const std::size_t first = calls.size();
    for (const Value& call : list_field(message, "tool_calls")) {
      open.emplace(string_field(call, "id"), calls.size());
      calls.push_back(call);
    }
    ByCallNumber results = number_results(given, open, first);
    for (const Value& result : given) {
      open.erase(std::string(string_field(result, "tool_call_id")));
    }
    if (needs_short_ids_) {
      shorten_ids(calls, first, results);
    } else if (calls.size() > first + 1) {
      add_missing_ids(calls, results);
    }
    if (first == calls.size()) {
      ordered.push_back(message);
      if (needs_call_before_result_ && !given.empty() && content_text(message).find(kHermesOpen) != std::string::npos) {
        results = {{first, results_as_text(given)}};
      }
    } else if (takes_single_calls_) {
      insert_single_calls(message, calls, first, results);
    } else {
      const std::vector<Value> own(calls.begin() + static_cast<std::ptrdiff_t>(first), calls.end());
      ordered.push_back(with_field(message, "tool_calls", Value::list(own)));
    }
    std::ranges::copy(std::views::values(results), std::back_inserter(ordered));
  }
  return ordered;
}

Value TemplateDialect::adapt_tools(const Value& tools) const {
  if (!tools.is_list_or_tuple() || !(needs_descriptions_ || needs_text_defaults_)) {
    return tools;
  }
  std::vector<Value> adapted = tools.sequence()->items;
  for (Value& tool : adapted) {
    const Value function = get_field(tool, "function");
    if (needs_descriptions_ && function.dictionary() != nullptr && get_field(function, "description").is_none()) {
      tool = with_field(tool, "function", with_field(function, "description", ""));
    }
    tool = needs_text_defaults_ ? with_text_defaults(tool) : tool;
  }
  return Value::list(std::move(adapted));
}

Value TemplateDialect::adapt_reasoning(const Value& response, bool drops_text) const {
  std::string thought = reasoning_of(response);
  Value answer = without_reasoning(response);
  const std::string text = content_text(answer);
  if (!separates_reasoning_ && !thought.empty()) {
    const std::string said = text.substr(after_spaces(text, 0));
    return with_field(answer, "content", fmt::format("{}\n{}\n{}\n\n{}", kThinkOpen, thought, kThinkClose, said));
  }
  if (separates_reasoning_ && thinks_beside_calls_ && get_field(response, "tool_calls").truth()) {
    thought = drops_text ? thought : std::string(trimmed(thought + "\n\n" + text));
    answer = with_field(answer, "content", "");
  }
  const bool needs_field = !thought.empty() || (splits_mentions_ && text.find(kThinkClose) != std::string::npos);
  return needs_field ? with_field(answer, "reasoning_content", thought) : answer;
}

Value TemplateDialect::adapt_message(Value message) const {
  const auto& roles = has_text_parts(message) ? roles_with_parts_ : roles_with_objects_;
  if (!get_field(message, "content").is_string() && !roles.contains(string_field(message, "role"))) {
    message = with_field(message, "content", content_text(message));
  }
  std::vector<Value> calls = list_field(message, "tool_calls");
  for (Value& call : calls) {
    call = adapt_call(call);
  }
  return calls.empty() ? message : with_field(message, "tool_calls", Value::list(std::move(calls)));
}

// Text is parsed also for a template that takes text, so that both forms give the same tokens.
Value TemplateDialect::adapt_call(const Value& call) const {
  const Value function = get_field(call, "function");
  Value arguments;
  try {
    arguments = parse_if_string(get_field(function, "arguments"), "tool call arguments");
  } catch (const jinja::Problem&) {
    if (!takes_string_arguments_) {
      throw;
    }
  }
  if (arguments.dictionary() == nullptr && takes_string_arguments_) {
    return call;
  }
  const bool needs_text = takes_string_arguments_ && !takes_object_arguments_;
  return with_field(call, "function", with_field(function, "arguments", needs_text ? jinja::to_json(arguments, {}) : arguments));
}

}  // namespace rhea
