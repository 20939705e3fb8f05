// c10d's stores for other modules. Their headers cost each unit that includes them several seconds.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace c10d {
class Store;
}

namespace rhea {

// A view of `store` that puts `prefix` before all keys, and keeps the store alive.
std::shared_ptr<c10d::Store> with_prefix(const std::string& prefix, c10d::Store& store);

// These throw c10d's errors. find_value() does not wait for a key that nobody has set.
void set_value(c10d::Store& store, const std::string& key, const std::string& value);
std::optional<std::string> find_value(c10d::Store& store, const std::string& key);
// Takes two round trips if all keys are set.
std::vector<std::optional<std::string>> find_values(c10d::Store& store, const std::vector<std::string>& keys);

struct StoreServer {
  std::shared_ptr<c10d::Store> store;
  int port = 0;
};

// Serves a TCP store on a free port. Throws c10d's errors.
StoreServer serve_store(const std::string& host);

}  // namespace rhea
