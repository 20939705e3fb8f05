#include "rhea/chat/jinja/lexer.h"

#include "rhea/chat/jinja/python_string.h"
#include "rhea/core/error.h"
#include "rhea/core/utf8.h"
#include "rhea/tokenizers/text/regex.h"
#include "rhea/tokenizers/text/unicode.h"

#include <algorithm>
#include <array>
#include <charconv>

namespace rhea::jinja {
namespace {

// With \n for every line end, and without the last one.
std::string with_plain_newlines(std::string_view source) {
  static const Regex line_end(R"(\r\n?)");
  const std::string plain = line_end.replace_all(source, "\n");
  return plain.substr(0, plain.size() - (plain.ends_with('\n') ? 1 : 0));
}

class Lexer {
 public:
  explicit Lexer(std::string_view source) : source_(with_plain_newlines(source)) {}

  std::vector<Token> run() {
    for (std::size_t brace = next_brace(); brace != std::string::npos; brace = next_brace()) {
      const char kind = source_[brace + 1], sign = sign_at(brace + 2);
      add_text(brace, sign, kind != '{');
      at_ = brace + (sign == ' ' ? 2 : 3);
      if (kind == '#') {
        pass_comment();
      } else if (kind == '%' && pass_tag("raw")) {
        cut_raw();
      } else {
        cut_code(kind == '{');
      }
    }
    add_text(source_.size(), '+', false);
    at_ = source_.size();
    add(TokenKind::kEnd, {});
    return std::move(tokens_);
  }

  int line() {
    const std::size_t at = std::min(std::max(at_, counted_), source_.size());
    line_ += static_cast<int>(std::count(source_.data() + counted_, source_.data() + at, '\n'));
    counted_ = at;
    return line_;
  }

 private:
  void add(TokenKind kind, std::string text) { tokens_.push_back({.kind = kind, .text = std::move(text), .line = line()}); }

  std::string_view rest() const { return std::string_view(source_).substr(at_); }

  std::size_t next_brace() const {
    static const Regex opening(R"(\{[{%#])");
    const std::optional<TextSpan> found = opening.find(source_, at_);
    return found ? found->begin : std::string::npos;
  }

  // '-', '+' or, for neither, ' '.
  char sign_at(std::size_t i) const { return i < source_.size() && (source_[i] == '-' || source_[i] == '+') ? source_[i] : ' '; }

  // The text from here to `end`, without the white space that the brace behind it takes away.
  void add_text(std::size_t end, char sign, bool before_block) {
    std::string_view text = std::string_view(source_).substr(at_, end - at_);
    if (sign == '-') {
      text = strip_right(text, {});
    } else if (sign == ' ' && before_block) {
      const std::size_t line_begin = text.rfind('\n') + 1;  // 0 without a line end
      const bool starts_line = line_begin > 0 || at_ == 0 || source_[at_ - 1] == '\n';
      if (starts_line && strip_left(text.substr(line_begin), {}).empty()) {
        text = text.substr(0, line_begin);
      }
    }
    if (!text.empty()) {
      add(TokenKind::kText, std::string(text));
    }
  }

  void pass_spaces() { at_ = source_.size() - strip_left(rest(), {}).size(); }

  // Passes over -%}, +%} or %}, if it is here, and over what it takes away behind it; the same for #} and }}.
  bool pass_end(std::string_view end) {
    const char sign = sign_at(at_);
    if (!rest().substr(sign == ' ' ? 0 : 1).starts_with(end)) {
      return false;
    }
    at_ += end.size() + (sign == ' ' ? 0 : 1);
    if (sign == '-') {
      pass_spaces();
    } else if (sign == ' ' && end != "}}" && rest().starts_with('\n')) {
      ++at_;
    }
    return true;
  }

  void pass_comment() {
    const std::size_t end = source_.find("#}", at_);
    if (end == std::string::npos) {
      refuse("the comment has no end #}}");
    }
    at_ = end > at_ && sign_at(end - 1) != ' ' ? end - 1 : end;  // a sign before the end belongs to it
    pass_end("#}");
  }

  // Advances to the end of the block if the block consists of this name alone.
  bool pass_tag(std::string_view name) {
    const std::string_view text = strip_left(rest(), {});
    const std::string_view end = text.starts_with(name) ? strip_left(text.substr(name.size()), {}) : "";
    if (!end.starts_with("%}") && !end.starts_with("-%}") && !end.starts_with("+%}")) {
      return false;
    }
    at_ = source_.size() - end.size();
    return true;
  }

  // Adds everything up to {% endraw %} as text.
  void cut_raw() {
    if (rest().starts_with("%}")) {
      at_ += 2;  // trim_blocks does not apply to {% raw %}
    } else {
      pass_end("%}");
    }
    const std::size_t begin = at_;
    for (std::size_t end = source_.find("{%", at_); end != std::string::npos; end = source_.find("{%", end + 2)) {
      const char sign = sign_at(end + 2);
      at_ = end + (sign == ' ' ? 2 : 3);
      if (pass_tag("endraw")) {
        const std::size_t tag_end = std::exchange(at_, begin);
        add_text(end, sign, true);
        at_ = tag_end;
        pass_end("%}");
        return;
      }
    }
    at_ = begin;
    refuse("{{% raw %}} has no {{% endraw %}}");
  }

  // What is inside {{ }} or {% %}, and its end.
  void cut_code(bool is_print) {
    add(is_print ? TokenKind::kPrintBegin : TokenKind::kBlockBegin, {});
    for (int open = 0; open > 0 || !pass_end(is_print ? "}}" : "%}");) {  // open brackets
      if (at_ >= source_.size()) {
        refuse("the template ends inside {}", is_print ? "{{ }}" : "{% %}");
      }
      if (is_python_space(first_character(rest()).code)) {
        pass_spaces();
      } else if (source_[at_] == '\'' || source_[at_] == '"') {
        cut_string();
      } else {
        const std::string& word = cut_word();
        open += word.find_first_of("([{") == 0 ? 1 : 0;
        open -= word.find_first_of(")]}") == 0 ? 1 : 0;
      }
    }
    add(is_print ? TokenKind::kPrintEnd : TokenKind::kBlockEnd, {});
  }

  // Adds a name, an operator or a number, and returns it. In a.0.1, the numbers are indices.
  const std::string& cut_word() {
    static const std::array<std::pair<TokenKind, Regex>, 3> words = {
        {{TokenKind::kName, Regex(R"(\G[A-Za-z_][A-Za-z_0-9]*)")},
         {TokenKind::kOperator, Regex(R"(\G(?://|\*\*|[=!<>]=|[-+/*%~\[\](){}><=.:|,]))")},
         {TokenKind::kNumber,
          Regex(R"(\G(?i:0[xob](?:_?[0-9a-f])*+|(?<=\.)(?1)|([0-9](?:_?[0-9])*+)(?:\.(?1))?(?:e[-+]?(?1))?))")}}};
    for (const auto& [kind, pattern] : words) {
      if (const std::optional<TextSpan> found = pattern.find(source_, at_)) {
        add(kind, source_.substr(at_, found->end - at_));
        at_ = found->end;
        return tokens_.back().text;
      }
    }
    refuse("unexpected character {:?}", first_character(rest()).bytes);
  }

  void cut_string() {
    const char quote = source_[at_];
    std::size_t end = at_ + 1;
    while (end < source_.size() && source_[end] != quote) {
      end += source_[end] == '\\' ? 2 : 1;
    }
    if (end >= source_.size()) {
      refuse("the string has no end {}", quote);
    }
    add(TokenKind::kString, unescape(std::string_view(source_).substr(at_ + 1, end - at_ - 1)));
    at_ = end + 1;
  }

  static std::string unescape(std::string_view text) {
    std::string out;
    for (std::size_t backslash = text.find('\\'); backslash != std::string_view::npos; backslash = text.find('\\')) {
      out += text.substr(0, backslash);
      text.remove_prefix(backslash + 1);
      append_escaped(text, out);
    }
    return out.append(text);
  }

  // `text` begins behind a backslash; what belongs to the escape, as Python has them, is taken off it.
  static void append_escaped(std::string_view& text, std::string& out) {
    constexpr std::string_view kLetters = "\\'\"abfnrtv", kMeanings = "\\'\"\a\b\f\n\r\t\v";
    const char c = text.front();
    if (c == 'N') {
      refuse("the escape \\{} in a string is not supported", c);
    }
    if (const std::size_t found = kLetters.find(c); found != std::string_view::npos) {
      out += kMeanings[found];
      text.remove_prefix(1);
    } else if (c == 'x' || c == 'u' || c == 'U') {
      text.remove_prefix(1);
      append_code(text, c == 'x' ? 2 : c == 'u' ? 4 : 8, 16, out);
    } else if (c >= '0' && c <= '7') {
      append_code(text, std::min({std::size_t{3}, text.size(), text.find_first_not_of("01234567")}), 8, out);
    } else if (c == '\n') {
      text.remove_prefix(1);
    } else {
      out += '\\';
    }
  }

  static void append_code(std::string_view& text, std::size_t digits, int base, std::string& out) {
    std::uint32_t code = 0;
    const char* first = text.data();
    const char* last = first + std::min(digits, text.size());
    const auto [stop, error] = std::from_chars(first, last, code, base);
    const bool is_surrogate = code >= 0xD800 && code < 0xE000;
    if (text.size() < digits || error != std::errc() || stop != last || code > 0x10FFFF || is_surrogate) {
      refuse("invalid escape in a string");
    }
    append_utf8(static_cast<std::int32_t>(code), out);
    text.remove_prefix(digits);
  }

  const std::string source_;
  std::vector<Token> tokens_;
  std::size_t at_ = 0, counted_ = 0;
  int line_ = 1;
};

}  // namespace

Tokens::Tokens(const std::string& name, std::string_view source) {
  if (valid_utf8_prefix(source) != source.size()) {
    fail("{}: the template is not valid UTF-8", name);
  }
  Lexer lexer(source);
  try {
    tokens_ = lexer.run();
  } catch (const Problem& problem) {
    fail("{}:{}: {}", name, lexer.line(), problem.what());
  }
}

const Token& Tokens::next() {
  const Token& token = current();
  at_ = std::min(at_ + 1, tokens_.size() - 1);
  return token;
}

const Token* Tokens::skip_any(std::initializer_list<std::string_view> spellings) {
  const bool found = std::any_of(spellings.begin(), spellings.end(), [&](std::string_view each) { return current().is(each); });
  return found ? &next() : nullptr;
}

void Tokens::expect(std::string_view spelling) {
  if (!skip(spelling)) {
    refuse("expected {:?}, not {:?}", spelling, current().text);
  }
}

const Token& Tokens::expect(TokenKind kind, std::string_view what) {
  if (current().kind != kind) {
    refuse("expected {}, not {:?}", what, current().text);
  }
  return next();
}

void Tokens::read_list(std::string_view end, const std::function<void()>& read) {
  while (!skip(end)) {
    read();
    if (!current().is(end)) {
      expect(",");
    }
  }
}

void Tokens::enter_level() {
  constexpr int kDeepest = 100;
  if (++level_ > kDeepest) {
    refuse("the template is nested deeper than {}", kDeepest);
  }
}

}  // namespace rhea::jinja
