#include "rhea/chat/line_editor.h"

#include "rhea/core/error.h"

#include <histedit.h>

#include <clocale>
#include <cstdio>
#include <string_view>

namespace rhea {
namespace {

constexpr int kHistoryEntries = 1000;

// libedit's terminal mode swaps CR and LF: Enter arrives as \n and Ctrl-J as \r.
constexpr std::pair<const char*, const char*> kKeyBindings[] = {
    {"\\n", "submit-or-continue"}, {"^X^M", "ed-newline"},        {"\\r", "insert-newline"},
    {"\\e\\n", "insert-newline"},  {"\\e[200~", "insert-paste"},  {"\\t", "ed-insert"},
    {"^R", "em-inc-search-prev"},  {"^U", "vi-kill-line-prev"},   {"^W", "ed-delete-prev-word"},
    {"\\e[1;5C", "em-next-word"},  {"\\e[1;5D", "ed-prev-word"},  {"\\e[1;3C", "em-next-word"},
    {"\\e[1;3D", "ed-prev-word"},  {"\\e[1~", "ed-move-to-beg"},  {"\\e[7~", "ed-move-to-beg"},
    {"\\e[4~", "ed-move-to-end"},  {"\\e[8~", "ed-move-to-end"},  {"\\e[3~", "ed-delete-next-char"},
    {"\\e[5~", "ed-prev-history"}, {"\\e[6~", "ed-next-history"},
};

// Switches this thread to UTF-8. In the C locale, libedit drops non-ASCII input.
class Utf8Locale {
 public:
  Utf8Locale() : utf8_(newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr)), previous_(uselocale(utf8_)) {
    if (utf8_ == nullptr) {
      fail("line editing needs the C.UTF-8 locale; install it, or pipe the messages to standard input");
    }
  }
  ~Utf8Locale() {
    uselocale(previous_);
    freelocale(utf8_);
  }
  Utf8Locale(const Utf8Locale&) = delete;
  Utf8Locale& operator=(const Utf8Locale&) = delete;

 private:
  locale_t utf8_, previous_;
};

unsigned char insert_newline(EditLine* editor, wint_t /*key*/) {
  el_winsertstr(editor, L"\n");
  return CC_REFRESH;
}

unsigned char submit_or_continue(EditLine* editor, wint_t key) {
  const LineInfoW* line = el_wline(editor);
  if (line->cursor == line->lastchar && std::wstring_view(line->buffer, line->lastchar).ends_with(L'\\')) {
    el_deletestr(editor, 1);
    return insert_newline(editor, key);
  }
  el_wpush(editor, L"\x18\r");  // ^X^M: built-in commands can only be invoked through a key
  return CC_NORM;
}

// Inserts a bracketed paste without interpreting its characters as keys.
unsigned char insert_paste(EditLine* editor, wint_t /*key*/) {
  constexpr std::wstring_view kPasteEnd = L"\x1b[201~";
  std::wstring text;
  while (!text.ends_with(kPasteEnd)) {
    wchar_t character = 0;
    if (el_wgetc(editor, &character) != 1) {
      return CC_EOF;
    }
    text += character == L'\r' ? L'\n' : character;
  }
  text.resize(text.size() - kPasteEnd.size());
  std::erase_if(text, [](wchar_t c) { return c < L' ' && c != L'\n' && c != L'\t'; });
  el_winsertstr(editor, text.c_str());
  return CC_REFRESH;
}

void bind_keys(EditLine* editor) {
  el_set(editor, EL_EDITOR, "emacs");
  el_wset(editor, EL_ADDFN, L"insert-newline", L"Start a new line", insert_newline);
  el_wset(editor, EL_ADDFN, L"submit-or-continue", L"Submit, except after a backslash", submit_or_continue);
  el_wset(editor, EL_ADDFN, L"insert-paste", L"Insert a bracketed paste", insert_paste);
  for (const auto& [keys, command] : kKeyBindings) {
    el_set(editor, EL_BIND, keys, command, nullptr);
  }
  // While editing, Ctrl-C is a key instead of a signal: it clears the line and submits it.
  el_set(editor, EL_SETTY, "-d", "-isig", "-ixon", nullptr);
  el_set(editor, EL_BIND, "-s", "^C", "^E^U^X^M", nullptr);
}

char* editor_prompt(EditLine* editor) {
  void* prompt = nullptr;
  el_get(editor, EL_CLIENTDATA, &prompt);
  return static_cast<char*>(prompt);
}

void set_bracketed_paste(bool enabled) {
  std::fputs(enabled ? "\x1b[?2004h" : "\x1b[?2004l", stdout);
  std::fflush(stdout);
}

}  // namespace

void LineEditor::open() {
  history_ = {history_init(), history_end};
  editor_ = {history_ ? el_init("rhea", stdin, stdout, stderr) : nullptr, el_end};
  if (!editor_) {
    fail("cannot initialize the line editor");
  }
  HistEvent event{};
  ::history(history_.get(), &event, H_SETSIZE, kHistoryEntries);
  ::history(history_.get(), &event, H_SETUNIQUE, 1);
  el_set(editor_.get(), EL_HIST, ::history, history_.get());
  el_set(editor_.get(), EL_PROMPT, editor_prompt);
  el_set(editor_.get(), EL_SAFEREAD, 1);
  bind_keys(editor_.get());
}

std::optional<std::string> LineEditor::read() {
  const Utf8Locale locale;
  if (!editor_) {
    open();
  }
  el_set(editor_.get(), EL_CLIENTDATA, prompt_.data());
  el_resize(editor_.get());
  el_set(editor_.get(), EL_PREP_TERM, 1);  // el_gets() enters raw mode only after the prompt is visible
  set_bracketed_paste(true);
  int length = 0;
  const char* line = el_gets(editor_.get(), &length);
  set_bracketed_paste(false);
  if (line == nullptr) {
    std::fputc('\n', stdout);
    return std::nullopt;
  }
  std::string text = line;
  if (text.ends_with('\n')) {
    text.pop_back();
  }
  if (!text.empty()) {
    HistEvent event{};
    ::history(history_.get(), &event, H_ENTER, text.c_str());
  }
  return text;
}

}  // namespace rhea
