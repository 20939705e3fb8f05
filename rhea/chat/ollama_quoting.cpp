#include "rhea/chat/ollama_quoting.h"

#include "rhea/core/utf8.h"
#include "rhea/tokenizers/text/regex.h"

#include <fmt/format.h>

namespace rhea {
namespace {

bool survives_ollama_parser(std::string_view text) {
  static const Regex dropped(R"([^\p{L}\p{M}\p{N}\p{P}\p{S} \t\n])");
  return text.empty() || (valid_utf8_prefix(text) == text.size() && !dropped.find(text, 0));
}

}  // namespace

bool fits_modelfile_quotes(std::string_view text) {
  return text.find(R"(""")") == std::string_view::npos && survives_ollama_parser(text);
}

std::string go_string_literal(std::string_view text) {
  const bool keeps_unicode = survives_ollama_parser(text);
  std::string literal = "\"";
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
  return literal + '"';
}

}  // namespace rhea
