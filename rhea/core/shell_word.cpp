#include "rhea/core/shell_word.h"

#include <algorithm>
#include <cctype>
#include <string_view>

namespace rhea {

std::string shell_word(std::string text) {
  constexpr unsigned char kLastAscii = 127;
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 || c > kLastAscii ||
           std::string_view("_-+=:,./@%").find(static_cast<char>(c)) != std::string::npos;
  };
  if (!text.empty() && text.front() != '=' && std::ranges::all_of(text, is_plain)) {  // zsh expands =NAME
    return text;
  }
  std::string word = "'";
  for (const char c : text) {
    word += c == '\'' ? R"('\'')" : std::string(1, c);
  }
  return word + "'";
}

}  // namespace rhea
