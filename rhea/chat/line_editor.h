// Reads a message at a terminal with libedit's Emacs key bindings and history. A trailing backslash, Alt-Enter or Ctrl-J starts a
// new line within the message, and pasted lines stay together. Text is UTF-8 in any locale.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace rhea {

class LineEditor {
 public:
  explicit LineEditor(std::string prompt) : prompt_(std::move(prompt)) {}

  // Standard input and output must be a terminal. Returns nullopt at the end of input (Ctrl-D) and "" after Ctrl-C.
  std::optional<std::string> read();

 private:
  class Session;

  std::string prompt_;
  std::shared_ptr<Session> session_;  // created by the first read(), so an unused editor never touches the terminal
};

}  // namespace rhea
