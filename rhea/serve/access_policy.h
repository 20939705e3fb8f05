// Who may use the server. Web pages can reach loopback through the user's browser, so Host and Origin are checked even there.
#pragma once

#include "rhea/config/serve_config.h"

#include <string>
#include <string_view>
#include <vector>

namespace rhea::serve {

class AccessPolicy {
 public:
  // Generates and logs a key if the server has none and does not listen on loopback.
  explicit AccessPolicy(const ServeConfig& config);

  // The checks take header values and throw ApiError (403, 403, 401).

  // Accepts IP addresses and configured names. DNS rebinding needs a name that the attacker controls.
  void check_host(std::string_view host) const;
  // Accepts no origin, the server's own and configured ones.
  void check_origin(std::string_view origin, std::string_view host) const;
  void check_key(std::string_view authorization) const;

 private:
  std::vector<std::string> hosts_, origins_;
  std::string api_key_;
};

}  // namespace rhea::serve
