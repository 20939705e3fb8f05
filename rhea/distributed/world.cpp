#include "rhea/distributed/world.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/text.h"
#include "rhea/distributed/addresses.h"
#include "rhea/distributed/gloo.h"
#include "rhea/distributed/rendezvous.h"
#include "rhea/distributed/slurm.h"
#include "rhea/ops/cpu/prepare_cpu.h"

#include <ATen/Context.h>
#include <ATen/detail/CUDAHooksInterface.h>

#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <initializer_list>
#include <optional>
#include <string_view>
#include <utility>

namespace rhea {
namespace {

std::optional<int> integer_from_environment(const char* name) {
  const char* text = std::getenv(name);
  if (text == nullptr || *text == '\0') {
    return std::nullopt;
  }
  const std::optional<int> value = parse_number<int>(text);
  if (value.value_or(-1) < 0) {
    fail_usage("environment: {}={}: expected an integer of at least 0", name, text);
  }
  return value;
}

// As torchrun and `rhea run` call it, or Open MPI's mpirun, srun, or the mpirun of MPICH and Intel.
std::optional<int> integer_from_launcher(std::initializer_list<const char*> names) {
  for (const char* name : names) {
    if (const auto value = integer_from_environment(name)) {
      return value;
    }
  }
  return std::nullopt;
}

// Returns the variable that gives the world size; null: this process runs alone.
const char* world_size_variable() {
  for (const char* name : {"WORLD_SIZE", "OMPI_COMM_WORLD_SIZE", "SLURM_STEP_NUM_TASKS", "PMI_SIZE"}) {
    if (integer_from_environment(name)) {
      return std::string_view(name).starts_with("SLURM") && is_interactive_slurm_shell() ? nullptr : name;
    }
  }
  return nullptr;
}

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

at::Device choose_device(const std::string& wanted, int local_rank) {
  const int count = at::globalContext().hasCUDA() ? static_cast<int>(at::detail::getCUDAHooks().deviceCount()) : 0;
  const bool has_cuda = count > 0;
  if (wanted == "cpu" || (wanted == "auto" && !has_cuda)) {
    return at::kCPU;
  }
  if (!has_cuda) {
    fail_usage("job.device = \"cuda\": libtorch finds no GPU here (see rhea doctor); use \"cpu\" or \"auto\"");
  }
  if (local_rank >= count && !slurm_binds_gpus_to_task()) {
    fail_usage("local rank {} has no GPU: only {} are visible; start at most {} ranks on this machine", local_rank, count, count);
  }
  return {at::kCUDA, static_cast<at::DeviceIndex>(local_rank % count)};
}

// The name of the first GPU: machines have GPUs of one kind.
std::string name_of_gpu() {
  std::error_code error;
  for (const auto& gpu : std::filesystem::directory_iterator("/proc/driver/nvidia/gpus", error)) {
    std::ifstream information(gpu.path() / "information");
    for (std::string line; std::getline(information, line);) {
      if (line.starts_with("Model:")) {
        const auto start = line.find_first_not_of(" \t", std::string_view("Model:").size());
        return start == std::string::npos ? "cuda" : line.substr(start);
      }
    }
  }
  return "cuda";
}

std::string host_name() {
  char name[256] = "";
  gethostname(name, sizeof name - 1);
  return name;
}

void prepare_device(at::Device device, int ranks_on_same_cores) {
  if (device.is_cpu()) {
    ops::cpu::prepare_cpu(ranks_on_same_cores);
  } else {
    ops::cpu::share_cores(ranks_on_same_cores);
  }
}

}  // namespace

World::World(const WorldOptions& options) : device_(at::kCPU) {
  const char* size_variable = world_size_variable();
  size_ = size_variable != nullptr ? *integer_from_environment(size_variable) : 1;
  if (size_ < 1) {
    fail_usage("environment: WORLD_SIZE must be at least 1");
  }
  const auto rank = integer_from_launcher({"RANK", "OMPI_COMM_WORLD_RANK", "SLURM_PROCID", "PMI_RANK"});
  rank_ = size_ == 1 ? 0 : rank ? *rank : required_integer("RANK", size_);
  local_rank_ =
      integer_from_launcher({"LOCAL_RANK", "OMPI_COMM_WORLD_LOCAL_RANK", "SLURM_LOCALID", "MPI_LOCALRANKID"}).value_or(0);
  if (rank_ >= size_) {
    fail_usage("environment: RANK={} must be less than WORLD_SIZE={}", rank_, size_);
  }
  set_log_rank(rank_);
  survive_broken_connections();
  device_ = choose_device(options.device, local_rank_);
  device_name_ = device_.is_cpu() ? "cpu" : name_of_gpu();
  if (size_ > 1) {
    meet_others(options);
  } else {
    prepare_device(device_, /*ranks_on_same_cores=*/1);
    ranks_ = std::make_unique<Ranks>();
  }
}

void World::meet_others(const WorldOptions& options) {
  const char* address = std::getenv("MASTER_ADDR");
  if (address == nullptr) {
    fail_missing_variable("MASTER_ADDR", size_, "the host name of rank 0");
  }
  const int port = required_integer("MASTER_PORT", size_);
  if (port < 1 || port > 65535) {
    fail_usage("environment: MASTER_PORT={}: expected a port from 1 to 65535", port);
  }
  const auto store = open_store(address, port, rank_, size_, options.init_timeout);
  // Before Gloo starts its threads, which inherit the settings.
  prepare_device(device_, count_ranks_on_same_cores(*store, host_name(), ops::cpu::usable_cpus(), size_, options.init_timeout));
  GlooOptions gloo{.timeout = options.train_timeout};
  for (const Interface& own : find_own_interfaces(*store, size_, address, options.init_timeout)) {
    log_info("{} ranks; this one talks to the others from {}{}", size_, own.address,
             own.name.empty() ? "" : " (" + own.name + ")");
    gloo.addresses.push_back(own.address);
  }
  ranks_ = std::make_unique<Ranks>(store, rank_, size_, std::move(gloo), options.init_timeout);
}

World::~World() = default;

void World::wait_for_all() const {
  try {
    group().barrier();
  } catch (const Error&) {
    throw_if_stop_requested();  // the others have left as asked
    throw;
  }
}

}  // namespace rhea
