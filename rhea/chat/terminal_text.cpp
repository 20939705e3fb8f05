#include "rhea/chat/terminal_text.h"

#include "rhea/core/printable.h"

namespace rhea {

std::string terminal_text(std::string_view text) {
  std::string shown;
  std::size_t begin = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\t' || text.substr(i).starts_with("\r\n")) {
      shown += printable(text.substr(begin, i - begin)) + text[i];
      begin = i + 1;
    }
  }
  return shown + printable(text.substr(begin));
}

}  // namespace rhea
