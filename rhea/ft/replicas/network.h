// Where the other replica groups find this one, and how it asks the lighthouse for them.
#pragma once

#include "rhea/core/host_port.h"
#include "rhea/ft/wire/wire.h"

#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace rhea {

class LinkWatch;
struct StoreServer;

// Of one that a group has told.
HostPort parse_address(const std::string& address);

// Throws Error if one of these processes has ended. Addresses are numeric.
void require_living(const std::vector<HostPort>& processes);

// Each start of a group is another member: its connections and its state are new.
std::string unique_id(const std::string& name);

class Network {
 public:
  // Serves the checkpoints in `folder`. `speaks`: this rank speaks for its group. Throws Error.
  // `timeout` limits the lookup of the lighthouse, a stalled download, and the wait for a replica that hangs.
  Network(std::string lighthouse, const std::filesystem::path& folder, bool speaks,
          std::chrono::seconds timeout = std::chrono::minutes(1));
  ~Network();  // its ports close, which tells the lighthouse
  Network(const Network&) = delete;
  Network& operator=(const Network&) = delete;

  const std::string& host() const { return host_; }  // of this process, as the others reach it
  std::string address() const;                       // of the checkpoints: "http://host:port"
  ft::Activity& activity() const { return *activity_; }
  bool speaks() const { return lighthouse_ != nullptr; }
  void set_failed_step(std::int64_t step) const { server_->set_failed_step(step); }  // as CheckpointServer's

  // The rest is for the rank that speaks. Where its group's store is: "host:port".
  std::string store_address() const;
  ft::LighthouseClient& lighthouse() const { return *lighthouse_; }
  LinkWatch& links() const { return *links_; }
  // As LighthouseClient's. Says so if it has to wait, and also gives up after a missed_end().
  std::optional<ft::Quorum> ask(const ft::Member& member, const std::function<bool()>& gives_up) const;
  bool must_ask_again(std::int64_t quorum_id) const { return lighthouse_->must_ask_again(quorum_id); }
  void set_committed_step(std::int64_t step) const { lighthouse_->set_committed_step(step); }

 private:
  std::string lighthouse_address_, host_;
  std::unique_ptr<ft::Activity> activity_;
  std::unique_ptr<ft::CheckpointServer> server_;
  std::unique_ptr<StoreServer> store_;
  std::unique_ptr<ft::LighthouseClient> lighthouse_;
  std::unique_ptr<LinkWatch> links_;
};

}  // namespace rhea
