#include "rhea/core/pictures/data_url.h"

#include <fmt/format.h>
#include <openssl/evp.h>

#include <array>

namespace rhea {

std::string data_url_of(std::string_view media_type, std::string_view bytes) {
  constexpr std::size_t kGroups = 1024;  // of three bytes, so that only the last piece gets padding
  std::array<unsigned char, (4 * kGroups) + 1> digits{};
  std::string url = fmt::format("data:{};base64,", media_type);
  for (std::size_t first = 0; first < bytes.size(); first += 3 * kGroups) {
    const std::string_view piece = bytes.substr(first, 3 * kGroups);
    const int count =
        EVP_EncodeBlock(digits.data(), reinterpret_cast<const unsigned char*>(piece.data()), static_cast<int>(piece.size()));
    url.append(digits.begin(), digits.begin() + count);
  }
  return url;
}

}  // namespace rhea
