// Process groups on c10d's Gloo backend, and its TCP store.
#pragma once

#include "rhea/distributed/peer_watch.h"
#include "rhea/distributed/process_group.h"

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace c10d {
class Backend;
class Store;
}  // namespace c10d

namespace rhea {

// Rank 0 serves the store, unless torchrun already does. Returns when all ranks have connected.
// Connecting to the store may take twice the timeout.
std::shared_ptr<c10d::Store> open_store(const std::string& address, int port, int rank, int size, std::chrono::seconds timeout);

// One that somebody else serves; `prefix` goes before all keys. Throws c10d's errors.
std::shared_ptr<c10d::Store> connect_store(const std::string& address, int port, const std::string& prefix,
                                           std::chrono::seconds timeout);

// If the store lives as long as the job, two ranks of a large group connect only once they have a message.
enum class StoreLifetime : std::uint8_t { kSetup, kJob };

struct GlooOptions {
  std::vector<std::string> addresses = {};     // of this host, numeric; collectives take turns using them
  std::chrono::seconds timeout{100};           // of one collective
  std::shared_ptr<PeerWatch> watch = nullptr;  // of the world that the group belongs to
  bool waits_for_ever = false;                 // for messages; the timeout is then that of connecting
  bool collectives_wait_too = false;           // with waits_for_ever: all-reduce and broadcast have no timeout either
  StoreLifetime store_lifetime = StoreLifetime::kSetup;
};

// The backend alone, for a native group (native_group.h).
c10::intrusive_ptr<c10d::Backend> make_gloo_backend(const std::shared_ptr<c10d::Store>& store, const std::string& name, int rank,
                                                    int size, const GlooOptions& options);

// A group of `size` ranks in which this one is number `rank`. All members call it with the same name.
std::shared_ptr<ProcessGroup> make_gloo_group(const std::shared_ptr<c10d::Store>& store, const std::string& name, int rank,
                                              int size, const GlooOptions& options);

}  // namespace rhea
