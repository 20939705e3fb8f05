// What a replica group needs of the network. It is in librhea_wire.so, which is loaded when it is needed, so that other programs
// do without gRPC.
#pragma once

#include "rhea/ft/lighthouse/quorum.h"

#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace rhea::ft {

class Activity;

// Sends heartbeats from the first question on, as long as it lives.
class LighthouseClient {
 public:
  virtual ~LighthouseClient() = default;
  // The next quorum that the member is in. Waits as long as it takes, also for a lighthouse that is away. Nothing: `gives_up`
  // returned true, which is asked for every few milliseconds.
  virtual std::optional<Quorum> ask(const Member& member, const std::function<bool()>& gives_up) = 0;
  // Whether the members of this quorum should ask for the next one: somebody waits to join them, another quorum has formed, or
  // the lighthouse is torchft's, which does not tell.
  virtual bool must_ask_again(std::int64_t quorum_id) = 0;
  // The next heartbeats carry it.
  virtual void set_committed_step(std::int64_t step) = 0;
  // Whether the last heartbeat, which ask() starts, has reached the lighthouse.
  virtual bool is_connected() = 0;

  // Tells the lighthouse from now on which replicas this one cannot connect to. From any thread.
  virtual void set_unreachable(const std::vector<std::string>& /*replica_ids*/) {}

  // Makes the heartbeats report `activity`, which must outlive the client. Before the first ask().
  virtual void report(const Activity& /*activity*/) {}
  // Returns whether the lighthouse has given up waiting for one of these members. From any thread.
  virtual bool has_left_behind(const std::vector<Member>& /*members*/) { return false; }

  // Names the job in later requests, by a hash of its settings and inputs.
  virtual void set_job(std::uint64_t /*job*/) {}
  // Returns the step at which that job has finished without this replica, or 0. No quorum comes then.
  virtual std::int64_t missed_end() { return 0; }
  // Tells the lighthouse that the member has trained a job to its end. Gives up after a few seconds.
  virtual void finish(const Member& /*member*/, std::uint64_t /*job*/) {}
};

// Serves the files of a folder's complete checkpoints: GET /step-N lists them with their sizes, GET /step-N/FILE is one. For
// groups of torchft's, GET /torchft/N/full waits for the file step-N/full.
class CheckpointServer {
 public:
  virtual ~CheckpointServer() = default;
  virtual int port() const = 0;
  // GET /step-N answers 404 while a checkpoint may still come, and 507 for this step, whose save failed. -1: none.
  virtual void set_failed_step(std::int64_t step) = 0;
  // Sets how long a download may stall, or wait for step-N/full. Before the first request.
  virtual void set_timeout(std::chrono::seconds /*timeout*/) {}
};

// Tells groups of torchft's where a copy of this group's state is.
class ManagerServer {
 public:
  virtual ~ManagerServer() = default;
  virtual int port() const = 0;
};

// `address`: "http://host:port".
std::unique_ptr<LighthouseClient> connect_lighthouse(const std::string& address);
// `host`: an address of this host. Throws Error.
std::unique_ptr<CheckpointServer> serve_checkpoints(const std::string& host, const std::filesystem::path& folder);

// `state`: the address to which they add "N/full". Throws Error.
std::unique_ptr<ManagerServer> serve_manager(const std::string& host, const std::string& state);
// What the manager of another group says; `manager`: "http://host:port". Throws Error if it does not answer.
std::string ask_where_state_is(const std::string& manager);

// What the library exports as rhea_wire().
struct WireFunctions {
  LighthouseClient* (*connect_lighthouse)(const std::string& address);
  CheckpointServer* (*serve_checkpoints)(const std::string& host, const std::filesystem::path& folder);
  ManagerServer* (*serve_manager)(const std::string& host, const std::string& state);
  std::string (*ask_where_state_is)(const std::string& manager);
};

}  // namespace rhea::ft
