#include "rhea/core/secrets.h"

#include "rhea/core/error.h"
#include "rhea/core/text.h"

#include <arpa/inet.h>
#include <unistd.h>

#include <array>
#include <cstdint>

namespace rhea {

std::string generate_secret() {
  std::array<std::uint64_t, 2> bits = {};
  if (getentropy(bits.data(), sizeof bits) != 0) {
    fail("the system gives no random numbers for a secret");
  }
  return fmt::format("{:016x}{:016x}", bits[0], bits[1]);
}

bool equals_secret(std::string_view given, std::string_view secret) {
  unsigned difference = given.size() == secret.size() ? 0 : 1;
  for (std::size_t i = 0; i < given.size(); ++i) {
    difference |= static_cast<unsigned char>(given[i] ^ secret[i % secret.size()]);
  }
  return difference == 0;
}

std::string without_credentials(std::string_view text) {
  constexpr std::string_view kAfterScheme = "://";
  std::string shown;
  for (auto mark = text.find(kAfterScheme); mark != std::string_view::npos; mark = text.find(kAfterScheme)) {
    shown += text.substr(0, mark + kAfterScheme.size());
    text.remove_prefix(mark + kAfterScheme.size());
    const std::size_t login = text.substr(0, text.find_first_of("/ \n")).rfind('@');
    if (login != std::string_view::npos) {
      shown += "***";
      text.remove_prefix(login);
    }
  }
  return shown.append(text);
}

bool is_loopback_host(std::string_view host) {
  const std::string name(trimmed(host, "[]"));
  in_addr address{};
  return name == "localhost" || name == "::1" || (name.starts_with("127.") && inet_pton(AF_INET, name.c_str(), &address) == 1);
}

}  // namespace rhea
