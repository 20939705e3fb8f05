#include "rhea/tokenizers/text_stream.h"

#include "rhea/core/utf8.h"
#include "rhea/tokenizers/text/unicode.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace rhea {
namespace {

constexpr std::string_view kReplacement = "\xEF\xBF\xBD";  // U+FFFD

bool may_become_a_character(std::string_view bytes) {
  const auto lead = static_cast<unsigned char>(bytes[0]);
  return lead >= 0xC2 && lead <= 0xF4 && std::ssize(bytes) < std::countl_one(lead) &&
         std::all_of(bytes.begin() + 1, bytes.end(), continues_character);
}

}  // namespace

std::string TextStream::push(std::string_view bytes) {
  const std::string text = std::exchange(held_, {}).append(bytes);
  std::string_view rest = text;
  std::string shown;
  while (!rest.empty()) {
    const std::size_t valid = valid_utf8_prefix(rest);
    shown += rest.substr(0, valid);
    rest.remove_prefix(valid);
    if (rest.empty()) {
      break;
    }
    if (may_become_a_character(rest)) {
      held_ = rest;
      break;
    }
    shown += kReplacement;
    rest.remove_prefix(1);
  }
  return shown;
}

std::string to_valid_text(std::string_view bytes) {
  TextStream stream;
  const std::string text = stream.push(bytes);
  return text + stream.finish();
}

std::string TextStream::finish() {
  std::string shown;
  for (; !held_.empty(); held_.pop_back()) {
    shown += kReplacement;
  }
  return shown;
}

}  // namespace rhea
