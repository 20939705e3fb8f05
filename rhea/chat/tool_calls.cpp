#include "rhea/chat/tool_calls.h"

#include "rhea/chat/harmony.h"
#include "rhea/chat/tool_formats/literal_reader.h"
#include "rhea/core/json_string.h"
#include "rhea/core/json_view.h"
#include "rhea/core/text.h"

#include <algorithm>
#include <array>
#include <utility>

namespace rhea {
namespace {

constexpr std::string_view kHermesOpen = "<tool_call>", kHermesClose = "</tool_call>", kLlamaOpen = "<|python_tag|>",
                           kMistralOpen = "[TOOL_CALLS]", kMistralId = "[CALL_ID]", kMistralArguments = "[ARGS]";
constexpr std::string_view kGemmaOpen = "<|tool_call>";
constexpr std::string_view kGemmaClose = "<tool_call|>";
constexpr std::string_view kFunctionGemmaOpen = "<start_function_call>";
constexpr std::string_view kFunctionGemmaClose = "<end_function_call>";
constexpr std::string_view kPythonicOpen = "<|tool_call_start|>";
constexpr std::string_view kPythonicClose = "<|tool_call_end|>";
constexpr std::string_view kOlmoOpen = "<function_calls>";
constexpr std::string_view kOlmoClose = "</function_calls>";
constexpr std::string_view kXmlFunction = "<function=";
constexpr std::array kCallOpenings = {kHermesOpen,   kLlamaOpen, kMistralOpen,       kGemmaOpen,
                                      kPythonicOpen, kOlmoOpen,  kFunctionGemmaOpen, harmony::kStart};

// A value stands on lines of its own. It is a string unless it reads as something else, and its schema does not ask for one.
std::string xml_value(std::string_view text, const TextParameters& text_parameters, const TextParameters::key_type& parameter) {
  text.remove_prefix(text.substr(0, 1).find_first_of(kSpaces) == 0 ? 1 : 0);
  text.remove_suffix(!text.empty() && kSpaces.find(text.back()) != std::string_view::npos ? 1 : 0);
  const std::optional<std::string> json = read_whole_literal(text);
  const auto known = text_parameters.find(parameter);
  const bool is_text = known != text_parameters.end() && !(known->second && json == "null");
  return json && !is_text && !json->starts_with('"') ? *json : json_string(text);
}

// Consumes calls from the front of a text. Members throw Error for what is malformed.
class CallReader : TextCursor {
 public:
  CallReader(std::string_view text, const TextParameters& text_parameters)
      : TextCursor(text), text_parameters_(&text_parameters) {}

  ToolCallResponse read_all() {
    if (trimmed(rest()).starts_with('{')) {
      read_llama();
    } else if (harmony::is_response(rest())) {
      read_harmony();
    }
    while (!trimmed(rest()).empty()) {
      if (consume(kHermesOpen)) {
        read_hermes();
      } else if (consume(kGemmaOpen)) {
        read_gemma(kGemmaClose);
      } else if (consume(kFunctionGemmaOpen)) {
        read_gemma(kFunctionGemmaClose);
      } else if (consume(kPythonicOpen)) {
        expect("[");
        read_pythonic("]");
        consume(kPythonicClose);
      } else if (consume(kOlmoOpen)) {
        read_pythonic(kOlmoClose);
      } else if (consume(kMistralOpen)) {
        read_mistral();
      } else if (consume(kLlamaOpen)) {
        read_llama();
      } else if (consume(harmony::kStart)) {
        read_harmony();
      } else {
        result_.content += take_until_call();
      }
    }
    return std::move(result_);
  }

 private:
  std::string_view take_until_call() {
    const auto position = [this](std::string_view marker) { return rest().find(marker); };
    return take_until(std::ranges::min(kCallOpenings, {}, position));
  }

  // Takes an object or array by matching brackets, since its strings may contain markers. The view lasts until the next call.
  JsonView take_json() {
    std::size_t length = 0;
    int depth = 0;
    for (bool in_string = false, is_closed = false; length < rest().size() && !is_closed; ++length) {
      const char byte = rest()[length];
      if (in_string && byte == '\\') {
        ++length;
      } else if (byte == '"') {
        in_string = !in_string;
      } else if (!in_string && (byte == '{' || byte == '[')) {
        ++depth;
      } else if (!in_string && (byte == '}' || byte == ']')) {
        is_closed = --depth == 0;
      }
    }
    json_ = take(length);
    return parser_.parse(source_name_, json_);
  }

  void add_call(std::string_view name, const JsonView& arguments) {
    JsonParser parser;
    const JsonView object = arguments.is_string() ? parser.parse(arguments) : arguments;
    if (name.empty() || !object.is_object()) {
      fail("a tool call needs a name and an object of arguments");
    }
    result_.calls.push_back({.name = std::string(name), .arguments = object.to_json()});
  }

  void add_call(const JsonView& call) {
    const std::string_view name = call["name"].string(), key = call.has("arguments") ? "arguments" : "parameters";
    if (call.has(key)) {
      add_call(name, call[key]);
    } else {
      result_.calls.push_back({.name = std::string(name), .arguments = "{}"});
    }
  }

  void read_llama() {
    add_call(take_json());
    while (consume(";")) {
      add_call(take_json());
    }
  }

  void read_mistral() {
    if (trimmed(rest()).starts_with('[')) {
      for (const JsonView& call : take_json().items()) {
        add_call(call);
      }
      return;
    }
    const std::string_view head = take_until(kMistralArguments);
    consume(kMistralArguments);
    add_call(trimmed(head.substr(0, head.find(kMistralId))), take_json());
  }

  void add_written_call(std::string_view name, std::string arguments) {
    json_ = std::move(arguments);
    add_call(name, parser_.parse(source_name_, json_));
  }

  void read_hermes() {
    if (consume(kXmlFunction)) {
      read_xml();
    } else {
      add_call(take_json());
    }
    consume(kHermesClose);  // some models end the response instead
  }

  void read_xml() {
    const std::string name(take_until(">"));
    expect(">");
    std::string members;
    while (consume("<parameter=")) {
      const std::string key(take_until(">"));
      expect(">");
      const std::string value = xml_value(take_until("</parameter>"), *text_parameters_, {name, key});
      expect("</parameter>");
      members += fmt::format("{}{}:{}", members.empty() ? "" : ",", json_string(key), value);
    }
    expect("</function>");
    add_written_call(name, "{" + members + "}");
  }

  void read_gemma(std::string_view close) {
    expect("call:");
    const std::string_view name = trimmed(take_until("{"));
    add_written_call(name, take_literal(rest()));
    consume(close);
  }

  void read_harmony() {
    const harmony::Header header = harmony::read_header(rest()).value_or(harmony::Header());
    take(header.size);
    add_call(header.tool, take_json());
    consume(harmony::kCall);
  }

  void read_pythonic(std::string_view end) {
    while (!consume(end)) {
      const std::string_view name = trimmed(take_until("("));
      add_written_call(name, take_keyword_arguments(rest()));
      consume(",");
    }
  }

  const TextParameters* text_parameters_;
  std::string source_name_ = "tool call", json_;
  JsonParser parser_;
  ToolCallResponse result_;
};

}  // namespace

std::optional<ToolCallFormat> tool_call_format(std::string_view template_source) {
  // The first match counts: several formats have <tool_call>.
  constexpr auto kSigns = std::to_array<std::pair<std::string_view, std::optional<ToolCallFormat>>>({
      {"<arg_key>", std::nullopt},  // GLM
      {harmony::kCall, ToolCallFormat::kHarmony},
      {"<parameter=", ToolCallFormat::kQwenXml},
      {kGemmaOpen, ToolCallFormat::kGemma},
      {kPythonicOpen, ToolCallFormat::kPythonic},
      {"<|tool_list_start|>", ToolCallFormat::kPythonic},
      {kOlmoOpen, ToolCallFormat::kOlmo},
      {kMistralArguments, ToolCallFormat::kMistral},
      {kMistralOpen, ToolCallFormat::kMistralList},
      {kHermesOpen, ToolCallFormat::kHermes},
      {R"("parameters": )", ToolCallFormat::kLlama},
  });
  for (const auto& [sign, format] : kSigns) {
    if (template_source.find(sign) != std::string_view::npos) {
      return format;
    }
  }
  return std::nullopt;
}

bool is_tool_call_token(std::string_view token) {
  constexpr std::array kInner = {kHermesClose,   kMistralId, kMistralArguments,   kGemmaClose,        kGemmaQuote,
                                 kPythonicClose, kOlmoClose, kFunctionGemmaQuote, kFunctionGemmaClose};
  return std::ranges::count(kCallOpenings, token) + std::ranges::count(kInner, token) > 0;
}

std::vector<std::string> tool_call_markers() {
  return {kCallOpenings.begin(), kCallOpenings.end()};
}

std::optional<ToolCallResponse> read_tool_calls(std::string_view response, const TextParameters& text_parameters) {
  try {
    return CallReader(response, text_parameters).read_all();
  } catch (const Error&) {
    return std::nullopt;
  }
}

}  // namespace rhea
