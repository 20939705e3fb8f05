// This process among its peers: rank, size and device, from the environment that torchrun, srun, mpirun and
// `rhea run --nproc` set (RANK, WORLD_SIZE, LOCAL_RANK, MASTER_ADDR, MASTER_PORT). Without them: one rank.
#pragma once

#include "rhea/distributed/ranks.h"

#include <c10/core/Device.h>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

namespace rhea {

struct WorldOptions {
  std::string device = "auto";  // auto: a GPU if every rank has one that passes the self-check, else the CPU
  std::chrono::seconds init_timeout{300};
  std::chrono::seconds train_timeout{100};
  std::string collectives = "auto";  // as comm.collectives
};

class World {
 public:
  // Prepares the device and meets the other ranks. Throws UsageError for a wrong environment (a variable that is missing or not a
  // number, a rank outside the world) and Error when the others do not come within init_timeout.
  explicit World(const WorldOptions& options);
  ~World();
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  int rank() const { return rank_; }
  int size() const { return size_; }
  int local_rank() const { return local_rank_; }
  at::Device device() const { return device_; }
  // "cpu" or the driver's name for it: "NVIDIA H100 80GB HBM3".
  const std::string& device_name() const { return device_name_; }
  ProcessGroup& group() const { return ranks_->group(); }

  // group().barrier(), but throws Stopped if another rank has already left because of a request to stop. For places where there
  // is nothing to save.
  void wait_for_all() const;

  // While set, collectives wait for init_timeout if that is longer than train_timeout. A training run sets it until its first
  // step has ended.
  void set_starting(bool is_starting) const;

  // For groups of some of them (mesh.h).
  const Ranks& ranks() const { return *ranks_; }

 private:
  void meet_others(const WorldOptions& options, const std::string& device_problem);

  int rank_ = 0, size_ = 1, local_rank_ = 0;
  at::Device device_;
  std::string device_name_;
  std::unique_ptr<Ranks> ranks_;
};

}  // namespace rhea
