// Model output on its way to a terminal.
#pragma once

#include <string>
#include <string_view>

namespace rhea {

// Escapes control characters as printable() does, but keeps tabs and CRLF, so that text cannot send commands to a terminal.
std::string terminal_text(std::string_view text);

}  // namespace rhea
