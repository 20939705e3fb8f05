// A Modelfile sets every sampling parameter, because Ollama's default repetition penalty changes even greedy responses.
//
// The Go template covers system, user and assistant text in the fine-tune's thinking mode. A chat that starts with a response
// gets an empty user turn first. If the Jinja template has no system role, a system message joins the first user message. Ollama
// 0.24 ignores repetition penalties for Qwen3, Qwen3.5, Gemma 3 and 4, LFM2 and Ministral 3.
#include "rhea/chat/ollama_modelfile.h"

#include "rhea/chat/chat_template.h"
#include "rhea/chat/go_template.h"
#include "rhea/chat/messages.h"
#include "rhea/chat/ollama_tools.h"
#include "rhea/chat/prompt.h"
#include "rhea/core/error.h"
#include "rhea/core/text.h"

#include <fmt/format.h>

#include <array>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace rhea {
namespace {

// Returns whether Ollama reads `text` back unchanged from between triple quotes.
bool fits_modelfile_quotes(std::string_view text) {
  return text.find(R"(""")") == std::string_view::npos && survives_ollama_parser(text);
}

struct OllamaTemplate {
  std::string source;
  // False if the Jinja template edits the default system prompt (SmolLM3 removes /no_think). `source` holds the edited prompt,
  // and a SYSTEM line would override it.
  bool keeps_system_verbatim = true;
};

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
    std::vector<jinja::Value> messages;
    if (!system.empty()) {
      messages.push_back(make_message("system", system));
    }
    for (std::size_t i = 0; i < turns.size(); ++i) {
      messages.push_back(make_message(i % 2 == 0 ? "user" : "assistant", turns[i]));
    }
    ChatInput input = fixed;
    input.messages = jinja::Value::list(std::move(messages));
    return build_prompt(chat, std::move(input));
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

  bool has_system_role() const {
    try {
      return prompt(kSystemProbe, kTurnProbes).find(kSystemProbe) != std::string::npos;
    } catch (const Error&) {  // raise_exception("System role not supported")
      return false;
    }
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
  layout.has_system_role = jinja.has_system_role();
  if (!layout.has_system_role) {  // Ollama cannot reject a system message, so it joins the first user message
    layout.before_system = layout.default_block;
    layout.after_system = "\n\n";
    return;
  }
  std::tie(layout.before_system, layout.after_system) = jinja.split(jinja.before_first_message(kSystemProbe), kSystemProbe);
  const std::string two_turns = jinja.prompt(kSystemProbe, kTurnProbes);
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

// Returns the BOS token that Ollama prepends itself; empty: none.
std::string added_bos(const ChatInput& input, std::optional<bool> adds_bos, const PromptLayout& layout) {
  for (const auto& [name, value] : input.variables) {
    if (name == "bos_token" && value.is_string() &&
        adds_bos.value_or(layout.after_response.find(*value.string()) == std::string::npos)) {
      return *value.string();
    }
  }
  return "";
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

// Converts a Jinja chat template to Ollama's Go template language.
// Derives the text around the messages from rendered probe chats, then checks it against the Jinja template on other chats of up
// to three turns, with and without a system message. Throws Error if a prompt differs.
// `input` has the template's variables and date. If options.adds_bos is unset, Ollama prepends BOS unless every turn starts with
// it.
OllamaTemplate to_ollama_template(const ChatTemplate& chat, const ChatInput& input, const ModelfileOptions& options) {
  constexpr std::string_view kOtherSystem = "Be brief.\nSay \"yes\".";
  const std::string& system = options.system;
  const JinjaPrompts jinja{chat, input};
  PromptLayout layout = derive_layout(jinja, system);
  check_layout(jinja, layout, "", system);
  if (layout.has_system_role) {
    check_layout(jinja, layout, kOtherSystem, kOtherSystem);
  }
  const std::string bos = added_bos(input, options.adds_bos, layout);
  for (std::string* start : {&layout.opening, &layout.before_system, &layout.default_block}) {
    erase_prefix(*start, bos);
  }
  const std::optional<std::string> with_tools = add_ollama_tools(
      go_source(layout), chat, input,
      {.system = system, .added_bos = bos, .trims_user = layout.trims_user, .trims_response = layout.trims_response});
  if (!with_tools && options.needs_tools) {
    fail("{}: Rhea cannot convert this template's tool calls for Ollama. Use rhea serve for them", chat.name());
  }
  std::string source = with_tools.value_or(go_source(layout));
  source += layout.trims_system || layout.trims_user || layout.trims_response ? kGoTrim : "";
  return {.source = source, .keeps_system_verbatim = layout.system_block(system) == layout.default_block};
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
  const OllamaTemplate converted = to_ollama_template(chat, input, options);
  std::string text = weight_lines(options) + modelfile_line("TEMPLATE", converted.source, "\"");
  text += options.parser.empty() ? "" : modelfile_line("PARSER", options.parser, "");
  if (!options.system.empty()) {
    text += converted.keeps_system_verbatim && fits_modelfile_quotes(options.system)
                ? modelfile_line("SYSTEM", options.system, R"(""")")
                : "# The default system prompt is in TEMPLATE, because a SYSTEM line cannot reproduce it exactly.\n";
  }
  return text + parameter_lines(options);
}

std::string ollama_completion_modelfile(const ModelfileOptions& options) {
  return weight_lines(options) + modelfile_line("TEMPLATE", "{{ .Prompt }}", "\"") + parameter_lines(options);
}

}  // namespace rhea
