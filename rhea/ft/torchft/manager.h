// A replica group beside those of Python's torchft 0.2.0, as its Manager with asynchronous quorums and HTTPTransport, its
// defaults.
//
//   TorchftManager manager(options, {save, load}, step);
//   while (manager.begin_step()) {          // with whom; a group that is behind has another one's state now
//     ...                                   // this group's gradients, of its own rows
//     for (const NamedTensor& parameter : parameters_by_name(model)) {
//       manager.average_gradient(parameter.tensor);
//     }
//     if (manager.should_commit()) { ... }  // update the weights; else a group was lost, and nothing may change
//   }
//
// A group of one process. A lost one is noticed at once, whichever program it runs.
#pragma once

#include "rhea/ft/lighthouse/assignment.h"
#include "rhea/ft/lighthouse/port_watch.h"
#include "rhea/ft/replicas/network.h"
#include "rhea/ft/torchft/state.h"

#include <ATen/core/Tensor.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>

namespace rhea {

class PeerWatch;
class ProcessGroup;
class Pulse;
struct FaultTolerantConfig;
struct RunContext;

struct TorchftOptions {
  std::string lighthouse;        // "http://host:port"
  std::string name;              // of this group
  std::filesystem::path folder;  // for copies of the state that other groups ask for
  std::chrono::seconds timeout;  // of one sum, and of getting the state
};

TorchftOptions torchft_options(const FaultTolerantConfig& config);

// The state of this group, as a file that torchft's programs can read.
struct StateFunctions {
  std::function<void(const std::filesystem::path& file, const TorchftProgress& progress)> save;
  std::function<TorchftProgress(const std::filesystem::path& file)> load;
};

class TorchftManager {
 public:
  // `step`: that this group has reached. Says nothing to the lighthouse before the first step begins. Throws Error.
  TorchftManager(TorchftOptions options, StateFunctions functions, std::int64_t step);
  ~TorchftManager();
  TorchftManager(const TorchftManager&) = delete;
  TorchftManager& operator=(const TorchftManager&) = delete;

  // In each new quorum, heals those of Rhea's replicas whose weights differ, and rejects one with other update settings.
  // The run must outlive this object.
  void compare_with_peers(const RunContext& run);

  // False: this process was asked to stop. Throws Error if the others have another model, or have finished the job.
  bool begin_step();
  // Over the groups that take part. All groups do it for the same parameters in the same order. After a loss it does nothing.
  // Throws Error instead of sending a gradient that is not finite.
  void average_gradient(const at::Tensor& parameter);
  // Whether all sums of the step have succeeded.
  bool should_commit();

 private:
  void meet(const ft::Quorum& quorum, const ft::Assignment& own);
  void connect(const ft::Quorum& quorum, const ft::Assignment& own, const std::vector<HostPort>& others);
  void hand_out_state();
  void get_state(const ft::Member& source);
  void download(const std::string& address, const std::filesystem::path& file) const;
  void leave(const std::exception& error);

  TorchftOptions options_;
  StateFunctions functions_;
  TorchftProgress progress_;
  std::string replica_id_;
  Network network_;
  std::unique_ptr<ft::ManagerServer> server_;
  std::int64_t quorum_id_ = 0;
  std::int64_t workers_ = 0;   // whose gradients count
  bool is_worker_ = false;     // this group is one of them
  std::int64_t failures_ = 0;  // steps in a row
  bool is_complete_ = false;   // all of this step has succeeded so far
  std::shared_ptr<PeerWatch> losses_;
  std::atomic<bool> has_logged_loss_ = false;  // in this quorum
  std::shared_ptr<ProcessGroup> group_;        // null after a loss
  std::unique_ptr<ft::PortWatch> watch_;       // of the other groups
  const RunContext* run_ = nullptr;
  int failed_loads_ = 0;  // of a received state, in a row
  std::string update_settings_;
  bool must_heal_ = false;  // its weights were outvoted
  std::atomic<std::int64_t> attempts_ = 0;
  std::unique_ptr<Pulse> stall_watch_;
};

// Returns the functions that send and heal the model, the optimizer and the step of this run.
StateFunctions torchft_state_functions(RunContext& run);

}  // namespace rhea
