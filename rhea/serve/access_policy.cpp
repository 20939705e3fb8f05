#include "rhea/serve/access_policy.h"

#include "rhea/core/host_port.h"
#include "rhea/core/log.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/secrets.h"
#include "rhea/serve/api_error.h"

#include <arpa/inet.h>

#include <algorithm>
#include <cstdlib>

namespace rhea::serve {
namespace {

std::string host_name(std::string_view host) {
  const auto with_port = parse_host_port(host);
  return lower_case(with_port ? with_port->host : std::string(trimmed(host, "[]")));
}

bool is_ip_address(const std::string& name) {
  in6_addr address{};
  return inet_pton(AF_INET, name.c_str(), &address) == 1 || inet_pton(AF_INET6, name.c_str(), &address) == 1;
}

}  // namespace

AccessPolicy::AccessPolicy(const ServeConfig& config) : hosts_{"localhost", lower_case(config.host)}, api_key_(config.api_key) {
  for (const std::string& host : config.allowed_hosts) {
    hosts_.push_back(host_name(host));
  }
  for (const std::string& origin : config.allowed_origins) {
    origins_.push_back(lower_case(origin));
  }
  if (const char* key = std::getenv("RHEA_SERVE_API_KEY"); key != nullptr && api_key_.empty()) {
    api_key_ = key;
  }
  if (api_key_.empty() && !is_loopback_host(config.host)) {
    api_key_ = generate_secret();
    log_info("clients need the API key {}. To choose a key, set RHEA_SERVE_API_KEY", api_key_);
  }
}

void AccessPolicy::check_host(std::string_view host) const {
  const std::string name = host_name(host);
  if (!is_ip_address(name) && std::ranges::count(hosts_, name) == 0) {
    throw ApiError(403, fmt::format("the host name {:?} is not in serve.allowed_hosts", name), "host_not_allowed");
  }
}

void AccessPolicy::check_origin(std::string_view origin, std::string_view host) const {
  const std::string page = lower_case(std::string(origin));
  if (!page.empty() && without_scheme(page) != lower_case(std::string(host)) && std::ranges::count(origins_, page) == 0) {
    throw ApiError(403, fmt::format("the origin {:?} is not in serve.allowed_origins", origin), "origin_not_allowed");
  }
}

void AccessPolicy::check_key(std::string_view authorization) const {
  constexpr std::string_view kScheme = "bearer ";
  const bool is_bearer = lower_case(std::string(authorization)).starts_with(kScheme);
  if (!api_key_.empty() && !(is_bearer && equals_secret(authorization.substr(kScheme.size()), api_key_))) {
    throw ApiError(401, "wrong or missing API key: send the header \"Authorization: Bearer KEY\"", "invalid_api_key");
  }
}

}  // namespace rhea::serve
