// The keys of recipes/serve.cpp.
#pragma once

#include "rhea/config/key_table.h"

#include <cstdint>
#include <string>
#include <vector>

namespace rhea {

struct ServeConfig {
  std::vector<std::string> models;
  std::vector<std::string> names;
  bool with_base = true;
  std::string chat_template;
  std::string dtype = "auto";
  std::string device = "auto";

  std::string host = "127.0.0.1";
  std::int64_t port = 8000;
  std::string api_key;
  std::vector<std::string> allowed_hosts;
  std::vector<std::string> allowed_origins;

  std::int64_t context = 0;
  std::int64_t max_new_tokens = 4096;
  std::int64_t max_batch = 32;
  std::int64_t max_requests = 64;
  std::int64_t max_body_mib = 4;
  std::int64_t cache_mib = 0;
  std::int64_t max_receive_seconds = 30;

  bool has_given_limit = false;  // not a key: max_new_tokens was given, and so applies to the rows of a table too

  void declare(KeyTable& keys);
};

// Throws UsageError if there is no model, or the names or origins are malformed.
void check(const ServeConfig& config);

}  // namespace rhea
