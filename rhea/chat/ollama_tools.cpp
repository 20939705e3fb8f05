// A prompt is a sequence of parts with fixed text between them. That text depends only on the kinds of the two neighbors, and
// comes from rendered probe chats. A template for which the probes disagree is not converted.
#include "rhea/chat/ollama_tools.h"

#include "rhea/chat/go_template.h"
#include "rhea/chat/messages.h"
#include "rhea/chat/prompt.h"
#include "rhea/chat/response_format.h"
#include "rhea/core/error.h"

#include <fmt/format.h>

#include <array>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

namespace rhea {
namespace {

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

// The kinds of parts: System message, tool Definition, User message, Assistant's text, Call, and Result. ^ and $ are the ends.
constexpr std::array<std::string_view, 7> kProbeChats = {"UCR",    "SUCRAU",         "DDU",        "SDUAU",
                                                         "DUCCRR", "SDDUACRCRAUCRU", "DUCRACRAUAU"};

using jinja::Value;
using TextBetween = std::map<std::pair<char, char>, std::string>;

struct Probe {
  std::vector<Value> messages, tools;
  std::vector<std::string> texts;  // of each part, as the prompt must show it
};

// Consecutive calls share a message, also with the text before them.
Probe make_probe(std::string_view kinds, const std::string& system) {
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
      calls.push_back(
          Value::dictionary({{"type", "function"},
                             {"function", Value::dictionary({{"name", text}, {"arguments", Value::dictionary({{"a", "b"}})}})}}));
      text = fmt::format(R"({{"name": "{}", "arguments": {{"a": "b"}}}})", text);
      if (!call_follows) {
        probe.messages.push_back(Value::dictionary({{"role", "assistant"},
                                                    {"content", std::exchange(content, "")},
                                                    {"tool_calls", Value::list(std::exchange(calls, {}))}}));
      }
    } else if (kind == 'A' && call_follows) {
      content = text;
    } else {
      probe.messages.push_back(make_message(kind == 'S'   ? "system"
                                            : kind == 'U' ? "user"
                                            : kind == 'A' ? "assistant"
                                                          : "tool",
                                            text));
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

std::optional<TextBetween> derive_text_between(const ChatTemplate& chat, ChatInput input, const OllamaChatStyle& style) {
  TextBetween between;
  for (const std::string_view kinds : kProbeChats) {
    Probe probe = make_probe(kinds, style.system);
    input.messages = Value::list(std::move(probe.messages));
    input.tools = probe.tools.empty() ? Value() : Value::list(std::move(probe.tools));
    std::string prompt;
    try {
      prompt = build_prompt(chat, input);
    } catch (const Error&) {  // raise_exception() for a chat that Ollama may get
      return std::nullopt;
    }
    prompt.erase(0, prompt.starts_with(style.added_bos) ? style.added_bos.size() : 0);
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

std::string go_source(const TextBetween& between, const OllamaChatStyle& style) {
  const auto part = [&](char kind, std::string_view source) { return go_lead_in(between, kind).append(source); };
  std::string text = "{{- $last := \"^\" }}\n";
  text += "{{- if $.System }}" + part('S', "{{- $.System }}") + "{{ end }}\n";
  text += "{{- range $.Tools }}" + part('D', kGoTool) + "{{ end }}\n";
  text += "{{- range .Messages }}\n{{- if eq .Role \"user\" }}" + part('U', go_field(".Content", style.trims_user)) + "\n";
  text += "{{- else if eq .Role \"tool\" }}" + part('R', "{{- .Content }}") + "\n";
  text += "{{- else if eq .Role \"assistant\" }}\n";
  text += "{{- if or .Content (not .ToolCalls) }}" + part('A', go_field(".Content", style.trims_response)) + "{{ end }}\n";
  text += "{{- range .ToolCalls }}" + part('C', kGoCall) + "{{ end }}\n{{- end }}{{ end }}";
  return text + go_lead_in(between, '$');
}

}  // namespace

std::optional<std::string> add_ollama_tools(const std::string& without_tools, const ChatTemplate& chat, const ChatInput& input,
                                            const OllamaChatStyle& style) {
  const ResponseFormat format = ResponseFormat::of(chat, input);
  if (!format.has_common_calls || !format.calls || format.calls->openings.empty()) {
    return std::nullopt;
  }
  const std::optional<TextBetween> between = derive_text_between(chat, input, style);
  if (!between) {
    return std::nullopt;
  }
  return fmt::format("{}{}{}{{{{- else -}}}}\n{}{{{{ end }}}}{}", kGoCallTag, kGoIfTools, go_source(*between, style),
                     without_tools, kGoJson);
}

}  // namespace rhea
