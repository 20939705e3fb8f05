// Writes the actions of a Go template for an Ollama Modelfile.
#pragma once

#include <string>
#include <string_view>

namespace rhea {

// Ollama's parser has no escapes, ends a value at """, and silently drops characters that Go does not call printable, such as
// no-break spaces and zero-width joiners.
bool survives_ollama_parser(std::string_view text);

// Prints any bytes from a string literal, so that Ollama takes none of them for syntax. It fits between triple quotes.
std::string go_print(std::string_view text);

// Prints a field, such as ".Content". If it `trims`, the template must define "trim".
std::string go_field(const std::string& name, bool trims);

}  // namespace rhea
