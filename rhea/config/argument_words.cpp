#include "rhea/config/argument_words.h"

namespace rhea {

bool is_plain_word(std::string_view argument) {
  return !argument.starts_with("--") && argument.find('=') == std::string_view::npos;
}

std::vector<std::string> join_at_equals(std::span<const std::string> arguments) {
  std::vector<std::string> joined;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    std::string argument = arguments[i];
    const bool is_name = argument.find('=') == std::string::npos, is_option = argument.starts_with("--");
    const std::string_view next = i + 1 < arguments.size() ? std::string_view(arguments[i + 1]) : std::string_view();
    if (is_name && next == "=" && i + 2 < arguments.size() && is_plain_word(arguments[i + 2])) {
      argument += "=" + arguments[i + 2];  // NAME = VALUE
      i += 2;
    } else if ((is_name && !is_option && next.size() > 1 && next.starts_with('=')) ||                              // NAME =VALUE
               (!is_name && argument.find('=') == argument.size() - 1 && !next.empty() && is_plain_word(next))) {  // NAME= VALUE
      argument += next;
      ++i;
    }
    joined.push_back(std::move(argument));
  }
  return joined;
}

}  // namespace rhea
