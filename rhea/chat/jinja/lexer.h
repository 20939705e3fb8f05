// A template's source as tokens: text, and what stands in {{ }} and {% %}.
//
// As Jinja cuts it with the settings of chat templates: a newline behind {% %} is dropped (trim_blocks), white space before it on
// its line too (lstrip_blocks), `-` and `+` at the braces override that. Comments are dropped.
#pragma once

#include "rhea/chat/jinja/value.h"

#include <algorithm>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

namespace rhea::jinja {

enum class TokenKind { kText, kPrintBegin, kPrintEnd, kBlockBegin, kBlockEnd, kName, kString, kNumber, kOperator, kEnd };

struct Token {
  TokenKind kind = TokenKind::kEnd;
  std::string text;  // of a string without quotes and escapes
  int line = 1;

  // Whether it is this name or operator.
  bool is(std::string_view spelling) const {
    return (kind == TokenKind::kName || kind == TokenKind::kOperator) && text == spelling;
  }
};

// The tokens of a template, read one after the other. What is not there but must be is refused.
class Tokens {
 public:
  // Throws Error "name:line: what"; `name` is what messages call the template.
  Tokens(const std::string& name, std::string_view source);

  const Token& current() const { return tokens_[at_]; }
  const Token& following() const { return tokens_[std::min(at_ + 1, tokens_.size() - 1)]; }
  const Token& next();                                                              // the current one, which is passed over
  bool skip(std::string_view spelling) { return skip_any({spelling}) != nullptr; }  // whether it was there
  const Token* skip_any(std::initializer_list<std::string_view> spellings);         // null if none of them is there
  void expect(std::string_view spelling);
  const Token& expect(TokenKind kind, std::string_view what);

  // Calls `read` for each item of a list with commas, up to and with `end`.
  void read_list(std::string_view end, const std::function<void()>& read);
  // Around what the parser reads by recursion.
  void enter_level();
  void leave_level() { --level_; }

 private:
  std::vector<Token> tokens_;  // the last one is kEnd
  std::size_t at_ = 0;
  int level_ = 0;
};

}  // namespace rhea::jinja
