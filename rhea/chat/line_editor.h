// Reads a message at a terminal with libedit's Emacs key bindings and history. A trailing backslash, Alt-Enter or Ctrl-J starts a
// new line within the message, and pasted lines stay together. Text is UTF-8 in any locale.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>

struct editline;
struct history;

namespace rhea {

class LineEditor {
 public:
  explicit LineEditor(std::string prompt) : prompt_(std::move(prompt)) {}

  // Standard input and output must be a terminal. Returns nullopt at the end of input (Ctrl-D) and "" after Ctrl-C.
  std::optional<std::string> read();

 private:
  void open();  // in the first read(), so an unused editor never touches the terminal

  std::string prompt_;
  std::unique_ptr<struct ::history, void (*)(struct ::history*)> history_{nullptr, nullptr};
  std::unique_ptr<::editline, void (*)(::editline*)> editor_{nullptr, nullptr};
};

}  // namespace rhea
