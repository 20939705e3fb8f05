#include "rhea/chat/go_template.h"

#include "rhea/core/utf8.h"
#include "rhea/tokenizers/text/regex.h"

#include <fmt/format.h>

namespace rhea {

bool survives_ollama_parser(std::string_view text) {
  static const Regex dropped(R"([^\p{L}\p{M}\p{N}\p{P}\p{S} \t\n])");
  return text.empty() || (valid_utf8_prefix(text) == text.size() && !dropped.find(text, 0));
}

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

std::string go_field(const std::string& name, bool trims) {
  return (trims ? "{{- template \"trim\" " : "{{- ") + name + " }}";
}

}  // namespace rhea
