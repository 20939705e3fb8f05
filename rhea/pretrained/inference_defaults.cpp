#include "rhea/pretrained/inference_defaults.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/utf8.h"
#include "rhea/tokenizers/text/regex.h"

namespace rhea {
namespace {

// Uses only the escapes that llama.cpp's Jinja engine knows too.
std::string jinja_string_literal(std::string_view text) {
  std::string literal = "'";
  for (const char character : text) {
    switch (character) {
      case '\n': literal += "\\n"; break;
      case '\r': literal += "\\r"; break;
      case '\'': literal += "\\'"; break;
      case '\\': literal += "\\\\"; break;
      default: literal += character;
    }
  }
  return literal + "'";
}

// Replaces each strftime_now("format") with its value.
std::string with_fixed_date(const ChatTemplate& chat, const std::tm& date) {
  static const Regex call(R"(\bstrftime_now\(\s*("[^"]*"|'[^']*')\s*\))");
  const std::string& source = chat.source();
  const std::string_view searched(source.data(), valid_utf8_prefix(source));
  // llama.cpp passes today's date as date_string, which Llama's templates prefer. In training that variable is undefined.
  std::string text = source.find("date_string") == std::string::npos ? "" : "{% set date_string = not_defined %}\n";
  std::size_t done = 0;
  while (const auto found = call.find(searched, done)) {
    const ChatTemplate value(chat.name(), "{{ " + source.substr(found->begin, found->end - found->begin) + " }}");
    text += source.substr(done, found->begin - done);
    text += jinja_string_literal(value.render({.messages = jinja::Value::list({}), .now = date}).text);
    done = found->end;
  }
  text += source.substr(done);
  if (text.find("strftime_now(") != std::string::npos) {
    log_warning("{}: the format of strftime_now is not a literal, so prompts get today's date instead of the training date",
                chat.name());
  }
  return text;
}

}  // namespace

GenerationDefaults sampling_defaults(const Pretrained& source) {
  GenerationDefaults generation = source.generation;
  generation.temperature = generation.temperature.value_or(0.8);
  generation.top_p = generation.top_p.value_or(0.95);
  generation.top_k = generation.top_k.value_or(0);
  generation.repetition_penalty = generation.repetition_penalty.value_or(1.0);
  return generation;
}

std::tm prompt_date(const Pretrained& source) {
  std::tm date{};
  if (source.chat_date.empty()) {
    const std::time_t now = std::time(nullptr);
    localtime_r(&now, &date);
    return date;
  }
  const char* end = strptime(source.chat_date.c_str(), "%Y-%m-%d", &date);
  if (end == nullptr || *end != '\0' || timegm(&date) == -1) {
    fail("{}: the chat date is {:?}; expected a date like 2024-07-26", source.name, source.chat_date);
  }
  return date;
}

ChatTemplate with_training_defaults(const ChatTemplate& chat, const Pretrained& source) {
  std::string text;
  if (!source.system_prompt.empty()) {
    text = "{% if messages and messages[0]['role'] != 'system' %}{% set messages = [{'role': 'system', 'content': " +
           jinja_string_literal(source.system_prompt) + "}] + messages %}{% endif %}\n";
  }
  text += source.chat_date.empty() ? chat.source() : with_fixed_date(chat, prompt_date(source));
  return {chat.name(), text};
}

}  // namespace rhea
