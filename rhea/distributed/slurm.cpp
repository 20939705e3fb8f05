#include "rhea/distributed/slurm.h"

#include "rhea/core/descriptor.h"
#include "rhea/core/text.h"

#include <fcntl.h>

#include <cstdint>
#include <cstdlib>
#include <string_view>

namespace rhea {
namespace {

std::string_view launcher_variable(const char* name) {
  const char* value = std::getenv(name);
  return value != nullptr ? value : "";
}

bool variable_mentions(const char* name, std::string_view word) {
  return launcher_variable(name).find(word) != std::string_view::npos;
}

// Returns "rack1-gpu08" for "rack[1-2]-gpu[08-11,20],login".
std::string first_host_of(std::string_view hosts) {
  std::string host;
  for (;;) {
    const std::size_t begin = hosts.find_first_of(",[");
    const std::size_t end = hosts.find(']', begin);
    host += hosts.substr(0, begin);
    if (end == std::string_view::npos || hosts[begin] == ',') {
      return host;
    }
    const std::string_view ranges = hosts.substr(begin + 1);
    host += ranges.substr(0, ranges.find_first_of(",-]"));
    hosts.remove_prefix(end + 1);
  }
}

}  // namespace

std::string slurm_master_address() {
  return first_host_of(launcher_variable("SLURM_STEP_NODELIST"));
}

std::optional<int> slurm_master_port() {
  // The range ends below the ports of torchrun and the lighthouse, and below the ephemeral ones.
  constexpr std::uint64_t kFirstPort = 20000;
  constexpr std::uint64_t kPorts = 9000;
  constexpr std::uint64_t kJobStride = 101;  // coprime with kPorts
  const auto job = parse_number<std::uint64_t>(launcher_variable("SLURM_JOB_ID"));
  const auto step = parse_number<std::uint64_t>(launcher_variable("SLURM_STEP_ID"));
  if (!job || !step) {
    return std::nullopt;
  }
  return static_cast<int>(kFirstPort + (((*job * kJobStride) + *step) % kPorts));
}

bool slurm_binds_gpus_to_task() {
  // torchrun or mpirun inside one task divides that task's GPUs among its ranks.
  for (const char* name : {"LOCAL_RANK", "OMPI_COMM_WORLD_LOCAL_RANK"}) {
    if (!launcher_variable(name).empty() && launcher_variable(name) != launcher_variable("SLURM_LOCALID")) {
      return false;
    }
  }
  const auto binding_is = [](std::string_view kind) {
    return variable_mentions("SLURM_GPU_BIND", kind) || variable_mentions("SLURM_TRES_BIND", kind);
  };
  const bool has_gpus_per_task =
      !launcher_variable("SLURM_GPUS_PER_TASK").empty() || variable_mentions("SLURM_TRES_PER_TASK", "gpu");
  return binding_is("single") || binding_is("per_task") || (has_gpus_per_task && !binding_is("none"));
}

}  // namespace rhea
