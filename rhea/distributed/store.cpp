#include "rhea/distributed/store.h"
#include "rhea/core/socket.h"

#include <torch/csrc/distributed/c10d/PrefixStore.hpp>
#include <torch/csrc/distributed/c10d/TCPStore.hpp>

namespace rhea {
namespace {

std::shared_ptr<c10d::Store> to_shared(const c10::intrusive_ptr<c10d::Store>& store) {
  return {store.get(), [store](c10d::Store* /*pointer*/) {}};
}

}  // namespace

std::shared_ptr<c10d::Store> with_prefix(const std::string& prefix, c10d::Store& store) {
  return to_shared(c10::make_intrusive<c10d::PrefixStore>(prefix, c10::intrusive_ptr<c10d::Store>::reclaim_copy(&store)));
}

void set_value(c10d::Store& store, const std::string& key, const std::string& value) {
  store.set(key, value);
}

std::optional<std::string> find_value(c10d::Store& store, const std::string& key) {
  if (!store.check({key})) {
    return std::nullopt;
  }
  return store.get_to_str(key);
}

std::vector<std::optional<std::string>> find_values(c10d::Store& store, const std::vector<std::string>& keys) {
  std::vector<std::optional<std::string>> values;
  if (store.check(keys)) {
    for (const std::vector<std::uint8_t>& bytes : store.multiGet(keys)) {
      values.emplace_back(std::string(bytes.begin(), bytes.end()));
    }
    return values;
  }
  std::ranges::transform(keys, std::back_inserter(values), [&store](const std::string& key) { return find_value(store, key); });
  return values;
}

StoreServer serve_store(const std::string& host) {
  c10d::TCPStoreOptions options;
  Socket listener = listen_at(host);  // c10d itself would listen on all interfaces
  options.port = static_cast<std::uint16_t>(port_of(listener));
  options.masterListenFd = listener.release();
  options.isServer = true;
  options.waitWorkers = false;
  const auto store = c10::make_intrusive<c10d::TCPStore>(host, options);
  return {.store = to_shared(store), .port = store->getPort()};
}

}  // namespace rhea
