#include "rhea/distributed/world.h"

#include "rhea/core/error.h"
#include "rhea/core/host_name.h"
#include "rhea/core/log.h"
#include "rhea/core/process/descriptor_limit.h"
#include "rhea/core/process/launched_ranks.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/text.h"
#include "rhea/distributed/addresses.h"
#include "rhea/distributed/choose_device.h"
#include "rhea/distributed/gloo.h"
#include "rhea/distributed/nccl.h"
#include "rhea/distributed/pulse.h"
#include "rhea/distributed/rendezvous.h"
#include "rhea/distributed/slurm.h"
#include "rhea/ops/cpu/prepare_cpu.h"

#include <malloc.h>
#include <unistd.h>

#include <cstdlib>
#include <initializer_list>
#include <optional>
#include <string_view>
#include <utility>

namespace rhea {
namespace {

[[noreturn]] void fail_missing_variable(const char* name, int size, std::string_view hint) {
  fail_usage("environment: {}={} needs {} too ({}). To run a single process, set WORLD_SIZE=1", world_size_variable(), size, name,
             hint);
}

int required_integer(const char* name, int size) {
  const auto value = integer_from_environment(name);
  if (!value) {
    fail_missing_variable(name, size, "torchrun and `rhea run --nproc N` set it");
  }
  return *value;
}

// Another launcher inside a job step numbers the ranks in its own way.
bool is_launched_by_srun() {
  const char* variable = world_size_variable();
  return variable != nullptr && std::string_view(variable).starts_with("SLURM");
}

std::string master_address(int size) {
  if (const char* given = std::getenv("MASTER_ADDR")) {
    return given;
  }
  std::string address = is_launched_by_srun() ? slurm_master_address() : "";
  if (address.empty()) {
    fail_missing_variable("MASTER_ADDR", size, "the host name of rank 0");
  }
  return address;
}

int master_port(int size) {
  const std::optional<int> of_step = slurm_master_port();
  if (of_step && is_launched_by_srun() && !integer_from_environment("MASTER_PORT")) {
    return *of_step;
  }
  const int port = required_integer("MASTER_PORT", size);
  if (port < 1 || port > 65535) {
    fail_usage("environment: MASTER_PORT={}: expected a port from 1 to 65535", port);
  }
  return port;
}

// Weights pass through the host on their way to a GPU. From the heap, they would leave holes that no plan can know.
void return_large_blocks_to_system() {
#ifdef __GLIBC__
  mallopt(M_MMAP_THRESHOLD, 512 << 10);
#endif
}

void prepare_device(at::Device device, int ranks_on_same_cores) {
  if (device.is_cpu()) {
    ops::cpu::prepare_cpu(ranks_on_same_cores);
  } else {
    ops::cpu::share_cores(ranks_on_same_cores);
    return_large_blocks_to_system();
  }
}

// The ranks of a job compute on one kind of device.
at::Device agree_on_device(c10d::Store& store, const World& world, const std::string& own_problem, const WorldOptions& options) {
  const auto report = [&](const char* name, bool applies, const std::string& text) {
    return first_report(store, name, applies ? fmt::format("rank {}{}", world.rank(), text) : "", world.rank(), world.size(),
                        options.init_timeout);
  };
  std::string problem = report("gpu_failed", !own_problem.empty(), ": " + own_problem);
  const std::string without_gpu = report("no_gpu", world.device().is_cpu(), " has no GPU");
  if (world.device().is_cpu() && problem.empty()) {
    return world.device();
  }
  problem = problem.empty() ? without_gpu : problem;
  return problem.empty() ? world.device() : fall_back_to_cpu(options.device, problem);
}

// Returns the device whose tensors use native collectives, if any do.
std::optional<at::Device> choose_collectives(c10d::Store& store, const World& world, const WorldOptions& options) {
  if (world.device().is_cpu() || options.collectives == "ordered") {
    return options.collectives == "native" ? std::optional(world.device()) : std::nullopt;
  }
  const std::string no_nccl = first_report(store, "nccl", why_no_nccl(), world.rank(), world.size(), options.init_timeout);
  if (no_nccl.empty()) {
    log_info("NCCL carries GPU tensors, and Gloo control messages");
    return world.device();
  }
  if (options.collectives == "native") {
    fail_usage("comm.collectives = \"native\" needs NCCL on GPUs, but {}", no_nccl);
  }
  log_warning("GPU tensors go through Gloo and host memory, which is slow: {}", no_nccl);
  return std::nullopt;
}

}  // namespace

World::World(const WorldOptions& options) : device_(at::kCPU) {
  size_ = launched_ranks();
  if (size_ < 1) {
    fail_usage("environment: WORLD_SIZE must be at least 1");
  }
  const auto rank = rank_from_launcher();
  rank_ = size_ == 1 ? 0 : rank ? *rank : required_integer("RANK", size_);
  local_rank_ = launched_local_rank();
  if (rank_ >= size_) {
    fail_usage("environment: RANK={} must be less than WORLD_SIZE={}", rank_, size_);
  }
  set_log_rank(rank_);
  survive_broken_connections();
  const DeviceCandidate candidate = try_device(options.device, local_rank_);
  device_ = candidate.device;
  if (size_ > 1) {
    meet_others(options, candidate.problem);
  } else {
    device_ = candidate.problem.empty() ? device_ : fall_back_to_cpu(options.device, candidate.problem);
    prepare_device(device_, /*ranks_on_same_cores=*/1);
    ranks_ = std::make_unique<Ranks>();
    if (options.collectives != "auto") {
      log_warning("comm.collectives={} has no effect with one rank", options.collectives);
    }
  }
  device_name_ = device_.is_cpu() ? "cpu" : name_of_gpu();
}

void World::meet_others(const WorldOptions& options, const std::string& device_problem) {
  const std::string address = master_address(size_);
  const int port = master_port(size_);
  // Rank 0 needs these for the store, the peer watch and two groups. All ranks check, so that none waits for it in vain.
  reserve_descriptors(size_, /*per_rank=*/4);
  // Calls to a store whose host is frozen have no timeout.
  const Pulse reminder(options.train_timeout, [&](std::chrono::seconds waited) {
    log_warning("still waiting for {} ranks to connect to {}:{} after {} s", size_, address, port, waited.count());
  });
  const auto store = open_store(address, port, rank_, size_, options.init_timeout);
  device_ = agree_on_device(*store, *this, device_problem, options);
  const std::optional<at::Device> native = choose_collectives(*store, *this, options);
  // Before Gloo starts its threads, which inherit the settings.
  prepare_device(device_, count_ranks_on_same_cores(*store, host_name(), ops::cpu::usable_cpus(), size_, options.init_timeout));
  GlooOptions gloo{.timeout = options.train_timeout, .store_lifetime = StoreLifetime::kJob};
  for (const Interface& own : find_own_interfaces(*store, size_, address, options.init_timeout)) {
    log_info("{} ranks; this one talks to the others from {}{}", size_, own.address,
             own.name.empty() ? "" : " (" + own.name + ")");
    gloo.addresses.push_back(own.address);
  }
  ranks_ = std::make_unique<Ranks>(store, rank_, size_, std::move(gloo), options.init_timeout, native);
}

World::~World() = default;

void World::set_starting(bool is_starting) const {
  if (const PeerWatch* watch = ranks_->watch()) {
    watch->set_starting(is_starting);
  }
}

void World::wait_for_all() const {
  try {
    group().barrier();
  } catch (const Error&) {
    throw_if_stop_requested();  // the others have left as asked
    throw;
  }
}

}  // namespace rhea
