// Keys, tokens and passwords.
#pragma once

#include <string>
#include <string_view>

namespace rhea {

// Returns 128 random bits as hexadecimal text.
std::string generate_secret();

// Takes the same time wherever the strings differ. `secret` must not be empty.
bool equals_secret(std::string_view given, std::string_view secret);

// Replaces the user name and password of each URL by asterisks.
std::string without_credentials(std::string_view text);

// Tells whether only this machine can reach a server that listens at the host: "localhost", or a numeric loopback address.
bool is_loopback_host(std::string_view host);

}  // namespace rhea
