#include "rhea/chat/chat_terminal.h"

#include "rhea/core/log.h"
#include "rhea/core/text.h"

#include <signal.h>
#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <iostream>
#include "rhea/chat/terminal_text.h"

namespace rhea {
namespace {

constexpr std::string_view kDim = "\x1b[2m", kPlain = "\x1b[0m";

std::atomic<bool> interrupted = false;
static_assert(std::atomic<bool>::is_always_lock_free);

void write_out(std::string_view text) {
  std::fwrite(text.data(), 1, text.size(), stdout);
}

// A line, and those after it as long as they end in a backslash.
std::optional<std::string> read_piped() {
  std::string text, line;
  while (std::getline(std::cin, line)) {
    text += line;
    if (!text.ends_with('\\')) {
      return text;
    }
    text.back() = '\n';
  }
  return text.empty() ? std::nullopt : std::optional(text);
}

}  // namespace

ChatTerminal::ChatTerminal()
    : is_person_(isatty(STDIN_FILENO) != 0 && isatty(STDOUT_FILENO) != 0),
      shows_thoughts_(isatty(STDOUT_FILENO) != 0),
      has_colour_(wants_colour(STDOUT_FILENO)),
      editor_(">>> ") {
  if (is_person_) {
    struct sigaction action{};
    action.sa_handler = [](int) { interrupted = true; };
    action.sa_flags = SA_RESTART;
    sigaction(SIGINT, &action, nullptr);
  }
}

std::optional<std::string> ChatTerminal::read_message() {
  while (const auto text = is_person_ ? editor_.read() : read_piped()) {
    interrupted = false;
    if (const std::string_view message = trimmed(*text); !message.empty()) {
      return std::string(message);
    }
  }
  return std::nullopt;
}

void ChatTerminal::show(std::string_view text, bool is_thought) {
  if (is_thought && !shows_thoughts_) {
    return;
  }
  if (is_thought != in_thought_) {
    in_thought_ = is_thought;
    write_out(has_colour_ ? (is_thought ? kDim : kPlain) : "");
    write_out(is_thought ? "" : "\n\n");
  }
  write_out(terminal_text(text));
  std::fflush(stdout);
}

void ChatTerminal::end_answer() {
  write_out(in_thought_ && has_colour_ ? kPlain : "");
  in_thought_ = false;
  write_out(is_person_ ? "\n\n" : "\n");
  std::fflush(stdout);
}

void ChatTerminal::say(std::string_view text) const {
  std::fprintf(stderr, "%.*s\n", static_cast<int>(text.size()), text.data());
}

bool ChatTerminal::is_interrupted() {
  return interrupted;
}

}  // namespace rhea
