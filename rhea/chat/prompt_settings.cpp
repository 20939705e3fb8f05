#include "rhea/chat/prompt_settings.h"

#include "rhea/chat/assistant_spans.h"
#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/normalize/template_dialect.h"
#include "rhea/chat/thinking.h"
#include "rhea/chat/thought_marks.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/text.h"
#include "rhea/core/utf8.h"
#include "rhea/tokenizers/text/pattern.h"
#include "rhea/tokenizers/text/regex.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>

namespace rhea {
namespace {

constexpr std::string_view kSettingsBegin = "{# Prompt settings of this fine-tune, by Rhea: ";
constexpr std::string_view kSettingsEnd = " #}";
// The empty expression keeps lstrip_blocks from removing spaces that end the template.
constexpr std::string_view kEpilogueBegin =
    "{{ '' }}{% endset %}{% if add_generation_prompt and not enable_thinking and rhea_text";
constexpr std::string_view kEpilogueEnd = "{% else %}{{ rhea_text }}{% endif %}";

// Uses only the escapes that llama.cpp's Jinja engine knows too.
std::string jinja_string_literal(std::string text) {
  for (const auto& [plain, escaped] : {std::pair("\\", R"(\\)"), {"\n", R"(\n)"}, {"\r", R"(\r)"}, {"'", R"(\')"}}) {
    replace_all(text, plain, escaped);
  }
  return "'" + text + "'";
}

std::string jinja_literal(const jinja::Value& value) {
  if (value.is_string()) {
    return jinja_string_literal(*value.string());
  }
  std::vector<std::string> items;
  if (value.dictionary() != nullptr) {
    for (const auto& [name, item] : value.dictionary()->items) {
      items.push_back(jinja_string_literal(name) + ": " + jinja_literal(item));
    }
    return fmt::format("{{ {} }}", fmt::join(items, ", "));
  }
  if (value.is_list_or_tuple()) {
    std::ranges::transform(value.sequence()->items, std::back_inserter(items), jinja_literal);
    return fmt::format("[{}]", fmt::join(items, ", "));
  }
  return value.is_none() ? "none" : jinja::to_json(value, {});
}

std::string default_statement(const std::string& name, const jinja::Value& value) {
  return "{% if " + name + " is not defined %}{% set " + name + " = " + jinja_literal(value) + " %}{% endif %}";
}

std::string system_statement(const std::string& system, const ChatTemplate& chat) {
  if (system.empty()) {
    return {};
  }
  const jinja::Value content = chat.takes_only_parts() ? jinja::Value::list({make_text_part(system)}) : jinja::Value(system);
  return "{% if messages and messages[0]['role'] != 'system' %}{% set messages = [{'role': 'system', 'content': " +
         jinja_literal(content) + "}] + messages %}{% endif %}";
}

// Hides strftime_now behind a macro that knows the date in each of the template's formats.
std::string date_statements(const ChatTemplate& chat, const std::tm& date, TemplateEngine engine) {
  constexpr std::string_view kCall = "strftime_now(";
  static const Regex literal_call(R"(^strftime_now\(\s*("[^"\n]*"|'[^'\n]*')\s*\))");
  const std::string_view source(chat.source().data(), valid_utf8_prefix(chat.source()));
  std::string cases;
  for (std::size_t at = source.find(kCall); at != std::string_view::npos; at = source.find(kCall, at + 1)) {
    const auto found = literal_call.find(source.substr(at), 0);
    if (!found) {
      log_warning("{}: the format of strftime_now is not a literal, so prompts get today's date instead of the training date",
                  chat.name());
      return {};
    }
    const std::string call(source.substr(at, found->end));
    const ChatTemplate value(chat.name(), "{{ " + call + " }}");
    cases += (cases.empty() ? "{% if format == (" : "{% elif format == (") + call.substr(kCall.size()) + " %}{{ " +
             jinja_string_literal(value.render({.messages = jinja::Value::list({}), .now = date}).text) + " }}";
  }
  std::string text = cases.empty() ? "" : "{% macro strftime_now(format) %}" + cases + "{% endif %}{% endmacro %}";
  if (engine == TemplateEngine::kLlamaCpp && chat.mentions("date_string")) {
    text += "{% set date_string = not_defined %}";
  }
  return text;
}

// The end of the generation prompt, and what stands there in training.
struct PromptEnding {
  std::string generated;
  std::string trained;
};

// Replaces the thought that the probe's prompt ends with by the finished turn's text up to `trained_end`.
PromptEnding ending_until(const ProbeTurn& turn, std::size_t thought, std::size_t trained_end) {
  if (thought == std::string::npos || !turn.finished.text.starts_with(std::string_view(turn.prompt).substr(0, thought))) {
    return {};
  }
  return {.generated = turn.prompt.substr(thought),
          .trained = turn.finished.text.substr(thought, std::max(thought, trained_end) - thought)};
}

// A token that spans the border, such as two line breaks, was trained on as part of the response.
std::size_t token_border(const std::string& text, std::size_t border, const std::filesystem::path& tokenizer_path) {
  if (border == 0 || !trimmed(std::string_view(text).substr(border - 1, 2)).empty()) {
    return border;
  }
  for (const LocatedToken& token : load_tokenizer(tokenizer_path)->encode_located(text)) {
    if (token.span.begin < border && border < token.span.end) {
      return token.span.begin;
    }
  }
  return border;
}

PromptEnding verbatim_ending(const ChatTemplate& chat, bool with_reasoning, const std::filesystem::path& tokenizer_path) {
  const std::optional<ProbeTurn> turn = probe_turn(chat, probe_variables(std::nullopt), with_reasoning);
  if (!turn) {
    return {};
  }
  std::size_t thought = turn->prompt.find(kThinkOpen, turn->prompt_tail);
  if (thought == std::string::npos) {
    thought = turn->prompt.size() - generation_opening(chat, turn->input).size();
  }
  if (thought == turn->prompt.size()) {
    return {};
  }
  try {
    const std::vector<TextSpan> spans = assistant_spans(chat, turn->input, turn->finished);
    const std::size_t begin = spans.empty() ? turn->answer : spans.front().begin;
    return ending_until(*turn, thought, token_border(turn->finished.text, begin, tokenizer_path));
  } catch (const InputError&) {
    return ending_until(*turn, thought, thought);  // such a run was trained on whole chats
  }
}

PromptEnding trained_ending(const ChatTemplate& chat, const std::string& thinking, const std::filesystem::path& tokenizer_path) {
  if (thinking.starts_with(kThinkingVerbatim)) {
    return verbatim_ending(chat, thinking == kThinkingVerbatimWithReasoning, tokenizer_path);
  }
  // A template without a thinking switch opens a thought in any case.
  const std::optional<ProbeTurn> turn = thinking == kThinkingOff ? probe_turn(chat, probe_variables(false)) : std::nullopt;
  const bool opens_thought = turn && trimmed(turn->prompt).ends_with(kThinkOpen);
  return opens_thought ? ending_until(*turn, turn->prompt.rfind(kThinkOpen), turn->answer) : PromptEnding();
}

std::string thinking_statement(const std::string& thinking, TemplateEngine engine) {
  if (engine == TemplateEngine::kLlamaCpp && thinking == kThinkingOff) {
    return "{% set enable_thinking = force_thinking is defined and force_thinking %}";
  }
  if (engine == TemplateEngine::kLlamaCpp && thinking.starts_with(kThinkingVerbatim)) {
    return "{% set enable_thinking = force_thinking %}";
  }
  if (thinking == kThinkingOn || thinking == kThinkingOff) {
    return default_statement(kThinkingVariable, thinking == kThinkingOn);
  }
  return {};
}

// Where the line break begins that Jinja drops from the end of a template.
std::size_t end_of_text(std::string_view source) {
  if (source.ends_with("\r\n")) {
    return source.size() - 2;
  }
  return source.ends_with('\n') ? source.size() - 1 : source.size();
}

// Captures what the template renders, and replaces its ending.
std::string with_ending(std::string source, const PromptEnding& ending) {
  const std::string generated = jinja_string_literal(ending.generated);
  const std::string epilogue = fmt::format("{}.endswith({}) %}}{{{{ rhea_text[:-({} | length)] + {} }}}}{}", kEpilogueBegin,
                                           generated, generated, jinja_string_literal(ending.trained), kEpilogueEnd);
  return source.insert(end_of_text(source), epilogue);
}

std::string settings_comment(const PromptSettings& settings) {
  TemplateVariables fields = {{"system_prompt", settings.system_prompt},
                              {"chat_date", settings.chat_date},
                              {"thinking", settings.thinking},
                              {"chat_template_kwargs", settings.chat_template_kwargs}};
  if (!settings.tools.empty()) {
    fields.emplace_back("tools", settings.tools);
  }
  std::string json = jinja::to_json(jinja::Value::dictionary(std::move(fields)), {});
  replace_all(json, "#", "\\u0023");  // "#}" would end the comment
  return fmt::format("{}{}{}", kSettingsBegin, json, kSettingsEnd);
}

TemplateVariables parse_kwargs(std::string json, std::string_view key) {
  if (json.empty()) {
    return {};
  }
  JsonParser parser;
  const std::string name(key);
  try {
    const jinja::Value object = to_jinja(parser.parse(name, json));
    if (object.dictionary() != nullptr) {
      return object.dictionary()->items;
    }
  } catch (const Error& error) {
    fail_usage(R"({}. Write a JSON object, as in {}='{{"reasoning_effort": "low"}}')", error.what(), key);
  }
  fail_usage(R"({0}: expected a JSON object, as in {0}='{{"reasoning_effort": "low"}}')", key);
}

// transformers passes tools=none, but llama.cpp leaves the variable undefined and then cannot load such a template.
std::string tools_statement(const ChatTemplate& chat, TemplateEngine engine) {
  const bool expects_none = chat.mentions("tools is not none") && !chat.mentions("tools is defined");
  return engine == TemplateEngine::kLlamaCpp && expects_none ? "{% if tools is not defined %}{% set tools = none %}{% endif %}"
                                                             : "";
}

std::string default_tools_statement(const std::string& json, const ChatTemplate& chat) {
  const jinja::Value tools = read_default_tools(json, "tools");
  if (tools.is_none()) {
    return {};
  }
  const jinja::Value adapted = TemplateDialect(chat, probe_variables(std::nullopt)).adapt_tools(tools);
  return "{% if tools is not defined or tools is none %}{% set tools = " + jinja_literal(adapted) +
         " %}{% elif not tools %}{% set tools = none %}{% endif %}";
}

std::string source_with_settings(const ChatTemplate& chat, const PromptSettings& settings,
                                 const std::filesystem::path& tokenizer_path, TemplateEngine engine) {
  std::string statements = system_statement(settings.system_prompt, chat) + default_tools_statement(settings.tools, chat) +
                           tools_statement(chat, engine);
  if (!settings.chat_date.empty()) {
    statements += date_statements(chat, parse_chat_date(settings.chat_date), engine);
  }
  for (const auto& [name, value] : parse_kwargs(settings.chat_template_kwargs, "chat_template_kwargs")) {
    statements += default_statement(name, value);
  }
  const PromptEnding ending = trained_ending(chat, settings.thinking, tokenizer_path);
  const bool changes_ending = ending.generated != ending.trained;
  const bool thinks_unmarked = settings.thinking == kThinkingOn && !chat.mentions(thought_marks_in(chat.source()).close);
  const TemplateVariables own_switch = own_thinking_switch(chat);
  if (changes_ending || chat.mentions(kThinkingVariable) || thinks_unmarked || !own_switch.empty()) {
    statements += thinking_statement(settings.thinking, engine);
  }
  for (const auto& [name, value] : own_switch) {
    statements += "{% if enable_thinking %}" + default_statement(name, value) + "{% endif %}";
  }
  if (changes_ending) {
    statements += chat.marks_generation() ? "{% set ignore_generation_marks = true %}" : "";  // captured text has no positions
    return settings_comment(settings) + statements + "{% set rhea_text %}\n" + with_ending(chat.source(), ending);
  }
  return statements.empty() ? chat.source() : settings_comment(settings) + statements + "\n" + chat.source();
}

// Readers choose between the named templates before the default tools are set, so each template must choose again.
ChatTemplate choosing_by_tools(const ChatTemplate& chat) {
  const auto branch = [](const std::string& source) { return "\n" + source.substr(0, end_of_text(source)) + "{{ '' }}"; };
  return {chat.name(),
          "{% if tools %}" + branch(chat.tool_use()->source()) + "{% else %}" + branch(chat.source()) + "{% endif %}"};
}

}  // namespace

ChatTemplate with_prompt_settings(const ChatTemplate& chat, const PromptSettings& settings,
                                  const std::filesystem::path& tokenizer_path, TemplateEngine engine) {
  if (chat.tool_use() != nullptr && !settings.tools.empty() && chat.tool_use()->source() != chat.source()) {
    ChatTemplate result = with_prompt_settings(choosing_by_tools(chat), settings, tokenizer_path, engine);
    result.set_tool_use(ChatTemplate(chat.tool_use()->name(), result.source()));
    return result;
  }
  ChatTemplate result(chat.name(), source_with_settings(chat, settings, tokenizer_path, engine));
  if (chat.tool_use() != nullptr && !settings.thinking.starts_with(kThinkingVerbatim)) {
    result.set_tool_use(with_prompt_settings(*chat.tool_use(), settings, tokenizer_path, engine));
  }
  return result;
}

std::optional<PromptSettings> embedded_prompt_settings(std::string_view source) {
  if (!source.starts_with(kSettingsBegin)) {
    return std::nullopt;
  }
  source.remove_prefix(kSettingsBegin.size());
  std::string json(source.substr(0, source.find(kSettingsEnd)));
  const std::string name = "the prompt settings in the chat template's first line";
  JsonParser parser;
  const JsonView record = parser.parse(name, json);
  const auto text = [&record](std::string_view key) { return std::string(record.string(key, "")); };
  return PromptSettings{.system_prompt = text("system_prompt"),
                        .chat_date = text("chat_date"),
                        .thinking = text("thinking"),
                        .chat_template_kwargs = text("chat_template_kwargs"),
                        .tools = text("tools")};
}

std::string without_prompt_settings(std::string source) {
  if (!source.starts_with(kSettingsBegin)) {
    return source;
  }
  source.erase(0, source.find('\n') + 1);
  const std::size_t begin = source.rfind(kEpilogueBegin);
  if (const std::size_t end = source.find(kEpilogueEnd, begin); end != std::string::npos) {
    source.erase(begin, end + kEpilogueEnd.size() - begin);
  }
  return source;
}

TemplateVariables read_template_kwargs(std::string json, std::string_view key, const ChatTemplate& chat) {
  constexpr std::array<std::string_view, 3> kReserved = {"messages", "tools", "add_generation_prompt"};
  static const Regex identifier(R"(\A[A-Za-z_][A-Za-z0-9_]*\z)");
  auto variables = parse_kwargs(std::move(json), key);
  for (const auto& [name, value] : variables) {
    if (name == kThinkingVariable) {
      fail_usage("{}: {} has a key of its own. Set {}.thinking={} instead", key, name, key.substr(0, key.find('.')),
                 value.truth());
    }
    if (std::ranges::count(kReserved, name) > 0 || name.ends_with("_token") || !identifier.find(name, 0)) {
      fail_usage("{}: {:?} cannot be set", key, name);
    }
    if (!chat.mentions(name) && (chat.tool_use() == nullptr || !chat.tool_use()->mentions(name))) {
      fail_usage("{}: {:?} would have no effect, because {} never reads it", key, name, chat.name());
    }
  }
  return variables;
}

TemplateVariables template_variables_of(const JsonView& record) {
  const auto& [effort_field, kwargs_field] = kTemplateFields;
  TemplateVariables variables;
  if (const std::string_view effort = record.string(effort_field, ""); !effort.empty()) {
    variables.emplace_back(kThinkingVariable, effort != "none");
    if (effort != "none") {
      variables.emplace_back(effort_field, effort);
    }
  }
  if (!record.has(kwargs_field) || (record[kwargs_field].is_string() && record[kwargs_field].string().empty())) {
    return variables;
  }
  JsonParser parser;
  const JsonView given = record[kwargs_field];
  for (const auto& [name, value] : (given.is_string() ? parser.parse(given) : given).fields()) {
    if (!value.is_null()) {  // as a Parquet file has for the variables of other records
      variables.emplace_back(name, to_jinja(value));
    }
  }
  return variables;
}

jinja::Value read_default_tools(std::string json, std::string_view key) {
  if (json.empty()) {
    return {};
  }
  JsonParser parser;
  const std::string name(key);
  try {
    const JsonView tools = parser.parse(name, json);
    for (const JsonView& tool : tools.items()) {
      tool.names();  // throws unless it is an object
    }
    return read_tools(tools);
  } catch (const Error& error) {
    fail_usage("{}. Give the JSON array itself, as in {}=\"$(cat tools.json)\"", error.what(), key);
  }
}

std::tm parse_chat_date(const std::string& text) {
  std::tm date{};
  if (text.size() != 10 || ::strptime(text.c_str(), "%Y-%m-%d", &date) != text.c_str() + text.size() || date.tm_year < 0) {
    fail_usage("dataset.chat_date = \"{}\": expected a date like 2024-07-26", text);
  }
  const int day = date.tm_mday;
  if (::timegm(&date) == -1 || date.tm_mday != day) {
    fail_usage("dataset.chat_date = \"{}\": there is no such date; expected a date like 2024-07-26", text);
  }
  return date;
}

}  // namespace rhea
