#include "rhea/tokenizers/text/base64.h"

#include <openssl/evp.h>

#include <climits>
#include <vector>

namespace rhea {

std::optional<std::string> decode_base64(std::string_view text) {
  text = text.substr(0, text.find_last_not_of('=') + 1);
  if (text.size() > INT_MAX - 3 || text.find_first_of("-= \t\r\n") != std::string_view::npos) {  // OpenSSL passes over these
    return std::nullopt;
  }
  std::vector<unsigned char> digits(text.begin(), text.end());
  digits.resize((text.size() + 3) / 4 * 4, 'A');
  std::vector<unsigned char> bytes(digits.size());
  if (!text.empty() && EVP_DecodeBlock(bytes.data(), digits.data(), static_cast<int>(digits.size())) < 0) {
    return std::nullopt;
  }
  return std::string(bytes.begin(), bytes.begin() + (std::ssize(text) * 3 / 4));
}

}  // namespace rhea
