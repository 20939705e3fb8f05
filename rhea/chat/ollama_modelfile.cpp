// A Modelfile sets every sampling parameter, because Ollama's default repetition penalty changes even greedy responses.
//
// The Go template covers system, user and assistant text in the fine-tune's thinking mode. A chat that starts with a response
// gets an empty user turn first. If the Jinja template has no system role, a system message joins the first user message. Ollama
// 0.24 ignores repetition penalties for Qwen3, Qwen3.5, Gemma 3 and 4, LFM2 and Ministral 3.
#include "rhea/chat/ollama_modelfile.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/prompt.h"
#include "rhea/chat/response_format.h"
#include "rhea/core/error.h"
#include "rhea/core/failure.h"
#include "rhea/core/text.h"
#include "rhea/core/utf8.h"
#include "rhea/tokenizers/text/regex.h"

#include <fmt/format.h>

#include <array>
#include <map>
#include <span>
#include <string_view>
#include <utility>

namespace rhea {
namespace {

using jinja::Value;

// Ollama's parser has no escapes, ends a value at """, and silently drops characters that Go does not call printable, such as
// no-break spaces and zero-width joiners.
bool survives_ollama_parser(std::string_view text) {
  static const Regex dropped(R"([^\p{L}\p{M}\p{N}\p{P}\p{S} \t\n])");
  return text.empty() || (valid_utf8_prefix(text) == text.size() && !dropped.find(text, 0));
}

// Prints any bytes from a string literal, so that Ollama takes none of them for syntax. It fits between triple quotes.
std::string go_print(std::string_view text) {
  const bool keeps_unicode = survives_ollama_parser(text);
  std::string literal;
  for (const char character : text) {
    const auto byte = static_cast<unsigned char>(character);
    if (character == '\n') {
      literal += "\\n";
    } else if (byte < ' ' || (byte > '~' && !keeps_unicode)) {
      literal += fmt::format("\\x{:02x}", byte);
    } else {
      literal += character == '"' || character == '\\' ? "\\" : "";
      literal += character;
    }
  }
  return text.empty() ? "" : "{{ \"" + literal + "\" }}";
}

// Prints a field, such as ".Content". If it `trims`, the template must define "trim".
std::string go_field(const std::string& name, bool trims) {
  return (trims ? "{{- template \"trim\" " : "{{- ") + name + " }}";
}

// Returns whether Ollama reads `text` back unchanged from between triple quotes.
bool fits_modelfile_quotes(std::string_view text) {
  return text.find(R"(""")") == std::string_view::npos && survives_ollama_parser(text);
}

// The contents of alternating user and assistant messages. The last is the user's.
using TurnTexts = std::span<const std::string_view>;

constexpr std::string_view kSystemProbe = "SYSTEMTEXT";
constexpr std::array<std::string_view, 3> kTurnProbes = {"FIRSTTEXT", "ANSWERTEXT", "SECONDTEXT"};

// Go templates have neither trim nor subtraction: len (slice . 1) is the index of the last byte.
constexpr std::string_view kGoTrim = R"(
{{- define "trim" }}{{ if . }}{{ $last := len (slice . 1) }}
{{- if eq (slice . 0 1) " " "\t" "\r" "\n" }}{{ template "trim" (slice . 1) }}
{{- else if eq (slice . $last) " " "\t" "\r" "\n" }}{{ template "trim" (slice . 0 $last) }}
{{- else }}{{ . }}{{ end }}{{ end }}{{ end }})";

// The text around the messages of a prompt. The system block directly precedes the content of one user message.
struct PromptLayout {
  std::string opening;
  std::string before_system, after_system;
  std::string default_block;  // replaces the system block if the chat has no system message
  std::string before_response, after_response, generation_prompt;
  bool trims_system = false, trims_user = false, trims_response = false;
  bool has_system_role = false;
  bool system_in_last_turn = false;  // as in Mistral 7B v0.3; else in the first turn

  std::string system_block(std::string_view system) const {
    return system.empty()
               ? default_block
               : fmt::format("{}{}{}", before_system, trims_system ? trimmed(system, " \t\r\n") : system, after_system);
  }

  // Computes what Ollama renders from go_source().
  std::string prompt(std::string_view system, TurnTexts turns) const {
    std::string text = opening;
    const std::size_t last = turns.size() - 1;
    for (std::size_t i = 0; i <= last; ++i) {
      text += i == (system_in_last_turn ? last : 0) ? system_block(system) : "";
      text += turns[i];
      text += i == last ? generation_prompt : i % 2 == 0 ? before_response : after_response;
    }
    return text;
  }
};

struct JinjaPrompts {
  const ChatTemplate& chat;
  const ChatInput& fixed;

  std::string prompt(std::string_view system, TurnTexts turns) const {
    std::vector<Value> messages;
    if (!system.empty()) {
      messages.push_back(make_message("system", system));
    }
    for (std::size_t i = 0; i < turns.size(); ++i) {
      messages.push_back(make_message(i % 2 == 0 ? "user" : "assistant", turns[i]));
    }
    return build_prompt(chat, fixed.with_messages(std::move(messages)));
  }

  // Returns the text before and after `probe`.
  std::pair<std::string, std::string> split(const std::string& text, std::string_view probe) const {
    const std::size_t at = text.rfind(probe);
    if (at == std::string::npos) {
      fail("{}: this chat template edits, moves or drops messages, so Rhea cannot convert it for Ollama", chat.name());
    }
    return {text.substr(0, at), text.substr(at + probe.size())};
  }

  std::string before_first_message(std::string_view system) const {
    return split(prompt(system, TurnTexts(kTurnProbes).first(1)), kTurnProbes[0]).first;
  }
};

std::string padded_probe(std::string_view probe) {
  return fmt::format("\n {} \n", probe);
}

void erase_prefix(std::string& text, std::string_view prefix) {
  text.erase(0, text.starts_with(prefix) ? prefix.size() : 0);
}

void derive_system_block(const JinjaPrompts& jinja, const std::string& system, PromptLayout& layout) {
  layout.default_block = jinja.before_first_message(system);
  std::string two_turns;
  failure_of([&] { two_turns = jinja.prompt(kSystemProbe, kTurnProbes); });
  layout.has_system_role = two_turns.find(kSystemProbe) != std::string::npos;
  if (!layout.has_system_role) {  // Ollama cannot reject a system message, so it joins the first user message
    layout.before_system = layout.default_block;
    layout.after_system = "\n\n";
    return;
  }
  std::tie(layout.before_system, layout.after_system) = jinja.split(jinja.before_first_message(kSystemProbe), kSystemProbe);
  layout.trims_system = jinja.prompt(padded_probe(kSystemProbe), kTurnProbes) == two_turns;
  layout.system_in_last_turn = two_turns.find(kSystemProbe) > two_turns.find(kTurnProbes[1]);
  if (layout.system_in_last_turn) {
    layout.opening = jinja.before_first_message("");
    erase_prefix(layout.before_system, layout.opening);
    erase_prefix(layout.default_block, layout.opening);
  }
}

bool trims_turn(const JinjaPrompts& jinja, std::size_t turn) {
  const std::string padded = padded_probe(kTurnProbes[turn]);
  auto turns = kTurnProbes;
  turns[turn] = padded;
  return jinja.prompt("", turns) == jinja.prompt("", kTurnProbes);
}

PromptLayout derive_layout(const JinjaPrompts& jinja, const std::string& system) {
  PromptLayout layout;
  std::string rest = jinja.split(jinja.prompt("", kTurnProbes), kTurnProbes[0]).second;
  std::tie(layout.before_response, rest) = jinja.split(rest, kTurnProbes[1]);
  std::tie(layout.after_response, layout.generation_prompt) = jinja.split(rest, kTurnProbes[2]);
  layout.trims_user = trims_turn(jinja, 0);
  layout.trims_response = trims_turn(jinja, 1);
  derive_system_block(jinja, system, layout);
  return layout;
}

// Checks chats in which Ollama receives the system message `sent` and the model must see `meant`.
void check_layout(const JinjaPrompts& jinja, const PromptLayout& layout, std::string_view sent, std::string_view meant) {
  constexpr std::array<std::string_view, 5> kChat = {"Is \"1 < 2\"?", "Yes.\nIt's true.", "Why?\nTell me.", "By counting.", "OK"};
  for (std::size_t count = 1; count <= kChat.size(); count += 2) {
    const TurnTexts turns = TurnTexts(kChat).first(count);
    const std::string expected = jinja.prompt(meant, turns), found = layout.prompt(sent, turns);
    if (found != expected) {
      fail("{}: Rhea cannot convert this chat template for Ollama: the prompt would be {:?} instead of {:?}", jinja.chat.name(),
           found, expected);
    }
  }
}

std::string go_source(const PromptLayout& layout) {
  const std::string block = "{{- if $.System }}" + go_print(layout.before_system) + go_field("$.System", layout.trims_system) +
                            go_print(layout.after_system) + "\n{{- else }}" + go_print(layout.default_block) + "{{ end }}\n";
  std::string text = layout.system_in_last_turn ? go_print(layout.opening) + "\n" : block;
  text += "{{- $previous := \"none\" }}\n{{- range $i, $message := .Messages }}\n";
  text += "{{- if eq .Role \"assistant\" }}" + go_print(layout.before_response) + go_field(".Content", layout.trims_response) +
          "{{ $previous = .Role }}\n";
  text += "{{- else if ne .Role \"system\" }}\n";
  text += "{{- if eq $previous \"assistant\" }}" + go_print(layout.after_response);
  text += "{{ else if ne $previous \"none\" }}" + go_print("\n\n") + "{{ end }}\n";
  if (layout.system_in_last_turn) {
    text += "{{- if le (len (slice $.Messages $i)) 2 }}\n" + block + "{{- end }}\n";
  }
  text += go_field(".Content", layout.trims_user) + "{{ $previous = .Role }}\n{{- end }}\n{{- end }}\n";
  return text + "{{- if ne $previous \"assistant\" }}" + go_print(layout.generation_prompt) + "{{ end }}";
}

// Ollama's `json` writes no spaces, and escapes <, > and &. This writes what Jinja's tojson does.
constexpr std::string_view kGoJson = R"(
{{- define "tojson" }}{{ $text := json . }}{{ $quoted := false }}{{ $skip := "" }}
{{- range $i := len $text }}{{ $rest := slice $text $i }}{{ $c := slice $rest 0 1 }}
{{- if $skip }}{{ $skip = slice $skip 1 }}
{{- else if eq $c "\\" }}{{ $escape := printf "%.6s" $rest }}{{ $skip = "u0000" }}
{{- if eq $escape "\\u003c" }}<{{ else if eq $escape "\\u003e" }}>{{ else if eq $escape "\\u0026" }}&
{{- else }}{{ slice $rest 0 2 }}{{ $skip = "n" }}{{ end }}
{{- else }}{{ $c }}
{{- if eq $c `"` }}{{ $quoted = not $quoted }}{{ else if and (not $quoted) (eq $c "," ":") }} {{ end }}
{{- end }}{{ end }}{{ end }})";

constexpr std::string_view kGoTool = R"({{- with .Function -}}
{"type": "function", "function": {"name": {{ template "tojson" .Name }}
{{- with .Description }}, "description": {{ template "tojson" . }}{{ end }}
{{- with .Parameters }}{{ if .Type }}, "parameters": {"type": {{ template "tojson" .Type }}
{{- if ne (json .Properties) "null" }}, "properties": {{ template "tojson" .Properties }}{{ end }}
{{- with .Required }}, "required": {{ template "tojson" . }}{{ end }}}{{ end }}{{ end }}}}{{ end }})";

constexpr std::string_view kGoCall = R"({{- with .Function -}}
{"name": {{ template "tojson" .Name }}, "arguments": {{ if .Arguments }}{{ template "tojson" .Arguments }}{{ else }}{}{{ end }}}
{{- end }})";

// Ollama takes the first text under a condition on .ToolCalls for the beginning of a call.
constexpr std::string_view kGoCallTag = "{{ if false }}{{ if .ToolCalls }}<tool_call>{{ end }}{{ end }}\n";

constexpr std::string_view kGoIfTools =
    R"({{- $calls := false }}{{ range .Messages }}{{ if .ToolCalls }}{{ $calls = true }}{{ end }}{{ end }}
{{- if or $.Tools $calls }}
)";

// A prompt with tools is a sequence of parts with fixed text between them, which depends only on the kinds of the two neighbors.
// The kinds of parts: System message, tool Definition, User message, Assistant's text, Call, and Result. ^ and $ are the ends.
constexpr std::array<std::string_view, 7> kProbeChats = {"UCR",    "SUCRAU",         "DDU",        "SDUAU",
                                                         "DUCCRR", "SDDUACRCRAUCRU", "DUCRACRAUAU"};

using TextBetween = std::map<std::pair<char, char>, std::string>;

struct Probe {
  std::vector<Value> messages, tools;
  std::vector<std::string> texts;  // of each part, as the prompt must show it
};

// Consecutive calls share a message, also with the text before them.
Probe make_probe(std::string_view kinds, const std::string& system) {
  const std::map<char, std::string_view> roles = {{'S', "system"}, {'U', "user"}, {'A', "assistant"}, {'R', "tool"}};
  Probe probe;
  if (!kinds.starts_with('S') && !system.empty()) {
    probe.messages.push_back(make_message("system", system));
  }
  std::string content;
  std::vector<Value> calls;
  for (std::size_t i = 0; i < kinds.size(); ++i) {
    std::string text = fmt::format("PROBE{}TEXT", i);
    const char kind = kinds[i];
    const bool call_follows = kinds.substr(i + 1).starts_with('C');
    if (kind == 'D') {
      probe.tools.push_back(Value::dictionary({{"type", "function"}, {"function", Value::dictionary({{"name", text}})}}));
      text = fmt::format(R"({{"type": "function", "function": {{"name": "{}"}}}})", text);
    } else if (kind == 'C') {
      calls.push_back(make_tool_call({}, text, Value::dictionary({{"a", "b"}})));
      text = fmt::format(R"({{"name": "{}", "arguments": {{"a": "b"}}}})", text);
      if (!call_follows) {
        probe.messages.push_back(make_calling_message(std::exchange(calls, {}), std::exchange(content, "")));
      }
    } else if (kind == 'A' && call_follows) {
      content = text;
    } else {
      probe.messages.push_back(make_message(roles.at(kind), text));
    }
    probe.texts.push_back(std::move(text));
  }
  return probe;
}

// Returns false if the prompt lacks a part, or contradicts `between`.
bool read_probe(std::string_view kinds, const std::vector<std::string>& texts, std::string_view prompt, TextBetween& between) {
  char previous = '^';
  const auto agrees = [&](char kind, std::string_view text) {
    return between.try_emplace({std::exchange(previous, kind), kind}, text).first->second == text;
  };
  for (std::size_t i = 0; i < kinds.size(); ++i) {
    const std::size_t at = prompt.find(texts[i]);
    if (at == std::string_view::npos || !agrees(kinds[i], prompt.substr(0, at))) {
      return false;
    }
    prompt.remove_prefix(at + texts[i].size());
  }
  return agrees('$', prompt);
}

// Returns nothing unless the template writes calls as Hermes and Qwen do. Ollama prepends `bos` itself.
std::optional<TextBetween> derive_text_between(const ChatTemplate& chat, ChatInput input, const std::string& system,
                                               std::string_view bos) {
  const ResponseFormat format = ResponseFormat::of(chat, input);
  if (!format.has_common_calls || !format.calls || format.calls->openings.empty()) {
    return std::nullopt;
  }
  TextBetween between;
  for (const std::string_view kinds : kProbeChats) {
    const Probe probe = make_probe(kinds, system);
    input.tools = probe.tools.empty() ? Value() : Value::list(probe.tools);
    std::string prompt;
    failure_of([&] { prompt = build_prompt(chat, input.with_messages(probe.messages)); });
    erase_prefix(prompt, bos);
    if (!read_probe(kinds, probe.texts, prompt, between)) {
      return std::nullopt;
    }
  }
  return between;
}

// Prints the text between the previous part and one of this kind.
std::string go_lead_in(const TextBetween& between, char kind) {
  std::string text;
  for (const auto& [kinds, literal] : between) {
    if (kinds.second == kind) {
      text += fmt::format("\n{{{{- if eq $last \"{}\" }}}}{}{{{{ end }}}}", kinds.first, go_print(literal));
    }
  }
  return text + fmt::format("{{{{ $last = \"{}\" }}}}\n", kind);
}

// Ollama sorts a tool's properties and a call's arguments by name.
std::string go_source_with_tools(const TextBetween& between, const PromptLayout& layout) {
  const auto part = [&](char kind, std::string_view source) { return go_lead_in(between, kind).append(source); };
  std::string text = "{{- $last := \"^\" }}\n";
  text += "{{- if $.System }}" + part('S', "{{- $.System }}") + "{{ end }}\n";
  text += "{{- range $.Tools }}" + part('D', kGoTool) + "{{ end }}\n";
  text += "{{- range .Messages }}\n{{- if eq .Role \"user\" }}" + part('U', go_field(".Content", layout.trims_user)) + "\n";
  text += "{{- else if eq .Role \"tool\" }}" + part('R', "{{- .Content }}") + "\n";
  text += "{{- else if eq .Role \"assistant\" }}\n";
  text += "{{- if or .Content (not .ToolCalls) }}" + part('A', go_field(".Content", layout.trims_response)) + "{{ end }}\n";
  text += "{{- range .ToolCalls }}" + part('C', kGoCall) + "{{ end }}\n{{- end }}{{ end }}";
  return fmt::format("{}{}{}{}{{{{- else -}}}}\n{}{{{{ end }}}}{}", kGoCallTag, kGoIfTools, text, go_lead_in(between, '$'),
                     go_source(layout), kGoJson);
}

// Checks the layout on further chats, and removes the BOS that Ollama prepends itself: by default, unless every turn has it.
std::string convert_template(const ChatTemplate& chat, const ChatInput& input, const ModelfileOptions& options,
                             PromptLayout& layout) {
  constexpr std::string_view kOtherSystem = "Be brief.\nSay \"yes\".";
  check_layout({chat, input}, layout, "", options.system);
  if (layout.has_system_role) {
    check_layout({chat, input}, layout, kOtherSystem, kOtherSystem);
  }
  std::string_view bos = input.text_variable("bos_token");
  bos = options.adds_bos.value_or(layout.after_response.find(bos) == std::string::npos) ? bos : "";
  for (std::string* start : {&layout.opening, &layout.before_system, &layout.default_block}) {
    erase_prefix(*start, bos);
  }
  const std::optional<TextBetween> between = derive_text_between(chat, input, options.system, bos);
  if (!between && options.needs_tools) {
    fail("{}: Rhea cannot convert this template's tool calls for Ollama. Use rhea serve for them", chat.name());
  }
  std::string source = between ? go_source_with_tools(*between, layout) : go_source(layout);
  return source.append(layout.trims_system || layout.trims_user || layout.trims_response ? kGoTrim : "");
}

// Uses `quote` if the value needs no more, else triple quotes.
std::string modelfile_line(std::string_view command, std::string_view value, std::string_view quote) {
  if (!fits_modelfile_quotes(value)) {
    fail("{} {:?}: a Modelfile cannot hold triple quotes or unprintable characters here", command, value);
  }
  const bool is_simple = value.find_first_of("\"\n") == std::string_view::npos;
  return fmt::format("{0} {1}{2}{1}\n", command, is_simple ? quote : R"(""")", value);
}

std::string weight_lines(const ModelfileOptions& options) {
  return modelfile_line("FROM", options.model, "") +
         (options.adapter.empty() ? "" : modelfile_line("ADAPTER", options.adapter, ""));
}

std::string parameter_lines(const ModelfileOptions& options) {
  std::string text;
  for (const std::string& stop : options.stops) {
    text += stop.empty() ? "" : modelfile_line("PARAMETER stop", stop, "\"");
  }
  text += options.context > 0 ? fmt::format("PARAMETER num_ctx {}\n", options.context) : "";
  const auto add = [&](std::string_view name, std::optional<double> value) {
    text += value ? fmt::format("PARAMETER {} {}\n", name, static_cast<float>(*value)) : "";
  };
  add("temperature", options.temperature);
  add("top_p", options.top_p);
  add("min_p", options.min_p);
  add("presence_penalty", 0);
  add("frequency_penalty", 0);
  add("repeat_penalty", options.repetition_penalty);
  return text + fmt::format("PARAMETER repeat_last_n {}\nPARAMETER top_k {}\n", options.repetition_window, options.top_k);
}

}  // namespace

std::string ollama_modelfile(const ChatTemplate& chat, const ChatInput& input, const ModelfileOptions& options) {
  PromptLayout layout = derive_layout({chat, input}, options.system);
  const std::string source = convert_template(chat, input, options, layout);
  std::string text = weight_lines(options) + modelfile_line("TEMPLATE", source, "\"");
  text += options.parser.empty() ? "" : modelfile_line("PARSER", options.parser, "");
  if (!options.system.empty()) {
    // A template may edit the system prompt, as SmolLM3's removes /no_think. A SYSTEM line would override the edited one.
    text += layout.system_block(options.system) == layout.default_block && fits_modelfile_quotes(options.system)
                ? modelfile_line("SYSTEM", options.system, R"(""")")
                : "# The default system prompt is in TEMPLATE, because a SYSTEM line cannot reproduce it exactly.\n";
  }
  return text + parameter_lines(options);
}

std::string ollama_completion_modelfile(const ModelfileOptions& options) {
  return weight_lines(options) + modelfile_line("TEMPLATE", "{{ .Prompt }}", "\"") + parameter_lines(options);
}

}  // namespace rhea
