#include "rhea/core/pictures/data_url.h"

#include <fmt/format.h>

#include <cstdint>

namespace rhea {

std::string data_url_of(std::string_view media_type, std::string_view bytes) {
  constexpr std::string_view kDigits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  std::string url = fmt::format("data:{};base64,", media_type);
  for (std::size_t first = 0; first < bytes.size(); first += 3) {
    const std::string_view group = bytes.substr(first, 3);
    std::uint32_t bits = 0;
    for (std::size_t i = 0; i < group.size(); ++i) {
      bits |= std::uint32_t{static_cast<unsigned char>(group[i])} << (16 - (8 * i));
    }
    for (std::size_t i = 0; i < 4; ++i) {
      url += i <= group.size() ? kDigits[(bits >> (18 - (6 * i))) % 64] : '=';
    }
  }
  return url;
}

}  // namespace rhea
