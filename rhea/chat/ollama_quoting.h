// Quoting for Modelfiles. Ollama's parser has no escapes, ends a value at """, and silently drops characters that Go does not
// call printable, such as no-break spaces and zero-width joiners.
#pragma once

#include <string>
#include <string_view>

namespace rhea {

// Returns whether Ollama reads `text` back unchanged from between triple quotes.
bool fits_modelfile_quotes(std::string_view text);

// Returns a Go string literal for any bytes. The literal fits between a Modelfile's triple quotes.
std::string go_string_literal(std::string_view text);

}  // namespace rhea
