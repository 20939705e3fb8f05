#include "rhea/chat/tool_calls.h"

#include "rhea/core/json_view.h"
#include "rhea/core/text.h"

#include <algorithm>
#include <array>
#include <utility>

namespace rhea {
namespace {

constexpr std::string_view kHermesOpen = "<tool_call>", kHermesClose = "</tool_call>", kLlamaOpen = "<|python_tag|>",
                           kMistralOpen = "[TOOL_CALLS]", kMistralId = "[CALL_ID]", kMistralArguments = "[ARGS]";

// Consumes calls from the front of a text. Members throw Error for what is malformed.
class CallReader {
 public:
  explicit CallReader(std::string_view text) : text_(text) {}

  ToolCallResponse read_all() {
    if (trimmed(text_).starts_with('{')) {
      read_llama();
    }
    while (!trimmed(text_).empty()) {
      if (consume(kHermesOpen)) {
        add_call(take_json());
        consume(kHermesClose);  // some models end the response instead
      } else if (consume(kMistralOpen)) {
        read_mistral();
      } else if (consume(kLlamaOpen)) {
        read_llama();
      } else {
        result_.content += take_until(kHermesOpen);
      }
    }
    return std::move(result_);
  }

 private:
  bool consume(std::string_view marker) {
    const std::size_t start = std::min(text_.find_first_not_of(kSpaces), text_.size());
    const bool is_there = text_.substr(start).starts_with(marker);
    text_.remove_prefix(is_there ? start + marker.size() : 0);
    return is_there;
  }

  std::string_view take(std::size_t length) {
    const std::string_view taken = text_.substr(0, length);
    text_.remove_prefix(taken.size());
    return taken;
  }
  std::string_view take_until(std::string_view marker) { return take(text_.find(marker)); }

  // Takes an object or array by matching brackets, since its strings may contain markers. The view lasts until the next call.
  JsonView take_json() {
    std::size_t length = 0;
    int depth = 0;
    for (bool in_string = false, is_closed = false; length < text_.size() && !is_closed; ++length) {
      const char byte = text_[length];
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
    if (trimmed(text_).starts_with('[')) {
      for (const JsonView& call : take_json().items()) {
        add_call(call);
      }
      return;
    }
    const std::string_view head = take_until(kMistralArguments);
    consume(kMistralArguments);
    add_call(trimmed(head.substr(0, head.find(kMistralId))), take_json());
  }

  std::string_view text_;
  std::string source_name_ = "tool call", json_;
  JsonParser parser_;
  ToolCallResponse result_;
};

}  // namespace

bool is_tool_call_token(std::string_view token) {
  constexpr std::array kTokens = {kHermesOpen, kHermesClose, kLlamaOpen, kMistralOpen, kMistralId, kMistralArguments};
  return std::ranges::find(kTokens, token) != kTokens.end();
}

std::vector<std::string> tool_call_markers() {
  return {std::string(kHermesOpen), std::string(kLlamaOpen), std::string(kMistralOpen)};
}

std::optional<ToolCallResponse> read_tool_calls(std::string_view response) {
  try {
    return CallReader(response).read_all();
  } catch (const Error&) {
    return std::nullopt;
  }
}

}  // namespace rhea
