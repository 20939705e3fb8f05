// Reads messages at a terminal and prints each in hexadecimal, so that line_editor_test.py can tell it from the echo.
#include "rhea/chat/line_editor.h"

#include <cstdio>

int main(int /*argc*/, char** /*argv*/) {
  rhea::LineEditor editor(">>> ");
  while (const auto message = editor.read()) {
    std::fputs("message=", stdout);
    for (const char byte : *message) {
      std::printf("%02x", static_cast<unsigned char>(byte));
    }
    std::puts(";");
  }
  return 0;
}
