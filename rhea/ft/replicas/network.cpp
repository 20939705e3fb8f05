#include "rhea/ft/replicas/network.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/socket.h"
#include "rhea/core/stop_signal.h"
#include "rhea/distributed/addresses.h"
#include "rhea/distributed/store.h"
#include "rhea/ft/lighthouse/activity.h"
#include "rhea/ft/replicas/link_watch.h"

#include <chrono>
#include <random>
#include <thread>
#include <utility>

#include <c10/util/Logging.h>

namespace rhea {
namespace {

// A name server may fail for a moment, and a scheduler may publish the lighthouse's name after it has started the replicas.
std::string wait_for_own_address(const HostPort& lighthouse, std::chrono::seconds timeout) {
  const auto deadline = ft::Clock::now() + timeout;
  for (bool is_first = true;; is_first = false) {
    try {
      return find_own_address(lighthouse.host, lighthouse.port);
    } catch (const Error& error) {
      if (error.status() == kExitUsage || ft::Clock::now() > deadline) {
        throw;
      }
      if (is_first) {
        log_warning("{}. Trying again for {} s; check fault_tolerance.lighthouse", error.what(), timeout.count());
      }
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(500));
    throw_if_stop_requested();
  }
}

}  // namespace

HostPort parse_address(const std::string& address) {
  const std::optional<HostPort> place = parse_host_port(address);
  if (!place) {
    fail_usage("\"{}\" is not an address such as http://localhost:29510", address);
  }
  return *place;
}

void require_living(const std::vector<HostPort>& processes) {
  for (const auto& [host, port] : processes) {
    if (is_refused(host, port)) {
      fail("the process at {}:{} has ended", host, port);
    }
  }
}

std::string unique_id(const std::string& name) {
  std::random_device random;
  return fmt::format("{}:{:08x}{:08x}", name, random(), random());
}

Network::Network(std::string lighthouse, const std::filesystem::path& folder, bool speaks, std::chrono::seconds timeout)
    : lighthouse_address_(std::move(lighthouse)),
      host_(wait_for_own_address(parse_address(lighthouse_address_), timeout)),
      activity_(std::make_unique<ft::Activity>(timeout)),
      server_(ft::serve_checkpoints(host_, folder)) {
  server_->set_timeout(timeout);
  if (std::getenv("TORCH_CPP_LOG_LEVEL") == nullptr) {
    FLAGS_caffe2_log_level = c10::GLOG_ERROR;  // c10d warns of each lost connection with a stack trace
  }
  if (speaks) {
    store_ = std::make_unique<StoreServer>(serve_store(host_));
    lighthouse_ = ft::connect_lighthouse(lighthouse_address_);
    lighthouse_->report(*activity_);
    links_ = std::make_unique<LinkWatch>(*lighthouse_);
  }
}

Network::~Network() = default;

std::string Network::address() const {
  return fmt::format("http://{}:{}", host_, server_->port());
}

std::string Network::store_address() const {
  return fmt::format("{}:{}", host_, store_->port);
}

std::optional<ft::Quorum> Network::ask(const ft::Member& member, const std::function<bool()>& gives_up) const {
  const ft::Activity::Wait wait(*activity_);
  std::optional<bool> was_connected;  // at the last message
  return lighthouse_->ask(member, [&, asked = ft::Clock::now()] {
    const bool is_connected = lighthouse_->is_connected();
    if (was_connected != is_connected && ft::Clock::now() - asked > std::chrono::seconds(3)) {
      was_connected = is_connected;
      if (is_connected) {
        log_info(
            "waiting for other replica groups: the lighthouse at {} has no quorum yet (see its --min_replicas, and its status "
            "page)",
            lighthouse_address_);
      } else {
        log_info("waiting for `rhea lighthouse` to run at {}", lighthouse_address_);
      }
    }
    return gives_up() || lighthouse_->missed_end() > 0;
  });
}

}  // namespace rhea
